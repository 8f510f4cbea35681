// Turns the exceptions of a route's handler into errors, so that no request can end the program.
#pragma once

#include <exception>
#include <string>

#include "headrace/error.h"

namespace headrace::console {

template <typename Function>
auto guarded(const Function& function) -> decltype(function()) {
  try {
    return function();
  } catch (const BadResult& bad) {
    return fail(bad.error());
  } catch (const std::exception& fault) {
    return fail(Code::kInternal, std::string("the server could not answer: ") + fault.what());
  }
}

}  // namespace headrace::console
