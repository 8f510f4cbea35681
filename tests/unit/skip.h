// Catch2 2 cannot skip a case. A case that returns early says so with this function.
#pragma once

#include <catch2/catch.hpp>
#include <iostream>
#include <string_view>

namespace headrace::test {

// Prints the line that tests/report.py looks for.
inline void skip(std::string_view reason) {
  std::cout << "\nSKIPPED " << Catch::getResultCapture().getCurrentTestName() << " - " << reason
            << '\n';
}

}  // namespace headrace::test
