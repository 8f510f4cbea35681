#include "tools/cli/safe_output.h"

#include <cstdio>
#include <iostream>
#include <streambuf>
#include <string>

#include "core/base/c1_controls.h"
#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

// Has no buffer, so several threads may print at once, and one write stays one write.
class C1Filter final : public std::streambuf {
 public:
  explicit C1Filter(std::streambuf& target) : target_(target) {}

 private:
  std::streamsize xsputn(const char* bytes, std::streamsize count) override {
    const auto text = escape_c1_controls({bytes, static_cast<std::size_t>(count)});
    return target_.sputn(text.data(), std::ssize(text)) == std::ssize(text) ? count : 0;
  }
  int_type overflow(int_type byte) override {
    if (traits_type::eq_int_type(byte, traits_type::eof())) return traits_type::not_eof(byte);
    return target_.sputc(traits_type::to_char_type(byte));
  }
  int sync() override { return target_.pubsync(); }

  std::streambuf& target_;
};

}  // namespace

void filter_standard_streams() {
  // The filters are never destroyed, because the streams are in use until the process ends.
  for (std::ostream* stream : {&std::cout, &std::cerr})
    stream->rdbuf(new C1Filter(*stream->rdbuf()));
}

void print_data(std::string_view data) {
  if (stdout_is_terminal()) {
    std::cout << paragraph(data, std::string::npos);
  } else if (!data.empty() && std::fwrite(data.data(), 1, data.size(), stdout) != data.size()) {
    std::cout.setstate(std::ios::badbit);
  }
}

}  // namespace headrace::cli
