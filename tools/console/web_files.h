// The files of the console's page, which the build compiles into the program (embed.cmake).
#pragma once

#include <span>
#include <string_view>

namespace headrace::console {

struct WebFile {
  std::string_view path;  // For example "/lib/api.js".
  std::string_view content_type;
  std::string_view contents;
};

std::span<const WebFile> web_files();

}  // namespace headrace::console
