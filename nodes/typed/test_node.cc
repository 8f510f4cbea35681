#include <cerrno>
#include <cstdlib>
#include <system_error>

#include "headrace/testing.h"

namespace headrace::testing {
namespace {

Node open_test_node(NodeOptions options, const std::filesystem::path& directory) {
  constexpr Millis kJoinTimeout{30000};
  options.beacon = false;
  if (options.data.empty() && !options.leaf) options.data = directory / "data";
  auto node = Node::open(std::move(options)).value();
  node.wait_ready(kJoinTimeout).value();
  return node;
}

}  // namespace

TestDirectory::TestDirectory() {
  std::error_code error;
  std::string name = std::filesystem::temp_directory_path(error) / "headrace-test-XXXXXX";
  if (!error && ::mkdtemp(name.data()) == nullptr) error = {errno, std::generic_category()};
  if (error) {
    throw BadResult(Error{Code::kStore, "cannot create a temporary directory: " + error.message() +
                                            "; set TMPDIR to a writable directory"});
  }
  path_ = name;
}

TestDirectory::~TestDirectory() {
  std::error_code ignored;
  std::filesystem::remove_all(path_, ignored);
}

TestNode::TestNode(NodeOptions options) : Node(open_test_node(std::move(options), directory())) {}

}  // namespace headrace::testing
