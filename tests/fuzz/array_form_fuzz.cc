// The stored form of arrays. The input is a value in JSON, and serves as the event's payload too.
#include "core/base/check.h"
#include "headrace/json.h"
#include "headrace/pack.h"

namespace {

// An array that is accepted must have as many elements as its shape says, and must come back equal.
template <typename T>
void read_as_array(const headrace::Value& value, const headrace::packing::Path& path) {
  using namespace headrace;
  static_cast<void>(packing::Form<std::vector<T>>::read(value, path));
  const auto array = packing::Form<NdArray<T>>::read(value, path);
  if (!array) return;
  HEADRACE_CHECK(array->size() == packing::count_elements(array->shape()));
  const Value packed = pack(*array);
  HEADRACE_CHECK(pack(unpack<NdArray<T>>(packed).value()) == packed);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace headrace;
  const auto payload = PayloadView::copy_of({reinterpret_cast<const char*>(data), size});
  auto value = from_json(payload.bytes());
  if (!value) return 0;
  const packing::Path path{.payload = &payload};
  read_as_array<bool>(*value, path);
  read_as_array<std::uint8_t>(*value, path);
  read_as_array<std::int64_t>(*value, path);
  read_as_array<double>(*value, path);
  static_cast<void>(packing::to_blob(*value, path));
  static_cast<void>(packing::restore_arrays(*value, path));
  return 0;
}
