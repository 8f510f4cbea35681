// Arrays in typed values and events, and mistakes in descriptions. tests/programs checks the same
// forms against Python.
#include <deque>
#include <map>
#include <numeric>

#include "headrace/client.h"
#include "headrace/testing.h"
#include "headrace/typed.h"
#include "tests/system/node_support.h"

namespace headrace::test::typed_arrays {
namespace {

using testing::TestNode;

template <typename T>
struct Holder {
  static constexpr auto kType = "Holder";
  int number = 0;
  T value{};
};
template <typename T>
constexpr auto headrace_fields(const Holder<T>* /*type*/) {
  return std::tuple{field("number", &Holder<T>::number), field("value", &Holder<T>::value)};
}

Value stored_array(const char* dtype, Value::Array shape, Bytes data) {
  return {{"$array", "ndarray"},
          {"dtype", dtype},
          {"shape", std::move(shape)},
          {"data", Blob{std::move(data)}}};
}

template <typename T>
std::string refusal(const Value& value) {
  const auto read = unpack<Holder<T>>(ParamSet{{"number", 1}, {"value", value}});
  return read ? "accepted" : read.error().message;
}

template <typename T>
std::vector<T> counting(std::size_t size) {
  std::vector<T> numbers(size);
  std::iota(numbers.begin(), numbers.end(), T{});
  return numbers;
}

struct Base {
  double value = 0;
};
[[maybe_unused]] constexpr auto headrace_fields(const Base* /*type*/) {
  return std::tuple{field("value", &Base::value)};
}
struct Renamed : Base {};
struct Grown : Base {
  int gain = 1;
};
struct BelowGrown : Grown {};
struct Redescribed : Base {
  std::optional<int> gain{};
  Value extra{};
  std::string cache{};
};
constexpr auto headrace_fields(const Redescribed* /*type*/) {
  return std::tuple{field("value", &Redescribed::value), field("gain", &Redescribed::gain),
                    field("extra", &Redescribed::extra), not_sent(&Redescribed::cache)};
}
struct Orphan : Renamed {
  int own = 0;
};
[[maybe_unused]] constexpr auto headrace_fields(const Orphan* /*type*/) {
  return std::tuple{field("own", &Orphan::own)};
}
static_assert(packing::omits_members<Orphan>());
static_assert(!packing::omits_members<Redescribed>() && !packing::omits_members<Renamed>());
static_assert(!packing::outgrows_description<Renamed>());
static_assert(!packing::outgrows_description<Redescribed>());
static_assert(packing::outgrows_description<Grown>());
static_assert(packing::outgrows_description<BelowGrown>());

struct Point {
  int x = 0, y = 0;
};
[[maybe_unused]] constexpr auto headrace_fields(const Point* /*type*/) {
  return std::array{field("x", &Point::x), field("y", &Point::x)};
}
static_assert(packing::omits_members<Point>());

template <bool kIsMarked>
struct Constructed {
  Constructed() : value(2) {}
  double value;
  unsigned flag : 1 = 0;
};
template <bool kIsMarked>
constexpr auto headrace_fields(const Constructed<kIsMarked>* /*type*/) {
  const auto value = field("value", &Constructed<kIsMarked>::value);
  if constexpr (kIsMarked) {
    return std::tuple{value, others_not_sent()};
  } else {
    return std::tuple{value};
  }
}
static_assert(packing::omits_members<Constructed<false>>());

struct Padded {
  Padded() : first('a') {}
  char first;
  double middle = 0;
  char last = 'z';
};
[[maybe_unused]] constexpr auto headrace_fields(const Padded* /*type*/) {
  return std::tuple{field("middle", &Padded::middle), not_sent(&Padded::first),
                    not_sent(&Padded::last)};
}
static_assert(!packing::omits_members<Padded>());

struct Raw {
  static constexpr auto kType = "Holder";
  int number = 0;
};

}  // namespace

TEST_CASE("typed: an array has Python's form, and converts like single numbers") {
  const NdArray<std::int16_t> array({1, 2}, {1, -2});
  CHECK(pack(array) == stored_array("<i2", {1, 2}, Bytes("\1\0\xfe\xff", 4)));
  CHECK(must(unpack<NdArray<std::int16_t>>(pack(array))) == array);
  CHECK(must(unpack<NdArray<double>>(pack(array))) == NdArray<double>({1, 2}, {1, -2}));
  CHECK(must(unpack<NdArray<float>>(pack(NdArray<float>({0, 3})))).shape() == ArrayShape{0, 3});
  CHECK(must(unpack<NdArray<float>>(pack(std::vector{0.1}))) == NdArray<float>({1}, {0.1F}));
  CHECK(must(unpack<std::deque<int>>(stored_array(">u2", {1}, "\1\2"))) == std::deque{0x102});
  CHECK(must(unpack<std::vector<float>>(stored_array("<f2", {1}, Bytes("\0\xbe", 2)))) ==
        std::vector{-1.5F});
  CHECK(must(unpack<std::vector<bool>>(stored_array("|b1", {1}, "\2"))) == std::vector{true});
  CHECK(must(unpack<std::array<std::uint8_t, 2>>(Blob{"ab"}))[1] == 'b');
  CHECK(must(unpack<Blob>(pack(std::vector<std::uint8_t>{'a'}))) == Blob{"a"});
  CHECK_THROWS_AS(NdArray<float>({2, 2}, {1, 2, 3}), BadResult);

  CHECK(refusal<NdArray<std::uint8_t>>(pack(array)).starts_with("value[1]: expected an integer"));
  CHECK(refusal<std::vector<int>>(pack(NdArray<float>({1}))).starts_with("value[0]: expected int"));
  CHECK(refusal<std::vector<int>>(pack(array)).starts_with("value: expected one dimension"));
  CHECK(refusal<std::vector<float>>(Blob{"ab"}) == "value: expected array, found bytes");
  CHECK(refusal<NdArray<float>>(stored_array("<c8", {0}, "")).ends_with("the dtype \"<c8\""));
  CHECK(refusal<NdArray<float>>(stored_array("<f4", {2}, "abcd")) ==
        "value: expected 8 bytes of data, found 4");
  CHECK(
      refusal<NdArray<float>>(stored_array("<f4", {1LL << 62}, "")).starts_with("value: invalid"));
}

TEST_CASE("typed: a vector becomes an array only if release 0.5 would refuse the value") {
  using Floats = Holder<std::vector<float>>;
  const auto event_form = [](std::size_t size) {
    const auto event = Channel<Floats>("t").durable({0, std::vector<float>(size)});
    return event.params.lookup("value")->type();
  };
  constexpr std::size_t kMostInParams = (limits::kParamsBytes - 20) / 9;
  CHECK(event_form(kMostInParams) == Value::Type::kArray);
  CHECK(event_form(kMostInParams + 1) == Value::Type::kMap);

  constexpr Task<Holder<std::vector<std::uint8_t>>> kTask{"t"};
  const auto argument_bytes = [&](std::size_t size) {
    const auto spec = kTask.bind({0, std::vector<std::uint8_t>(size, 200)});
    return spec.payload.empty() ? spec.params.get<Blob>("value.data").value().data.size()
                                : spec.payload.size();
  };
  CHECK(argument_bytes(limits::kValueElements) > 2 * limits::kValueElements);
  CHECK(argument_bytes(limits::kValueElements + 1) == limits::kValueElements + 1);
}

TEST_CASE("typed: large arrays travel in the payload, which a subscriber shares") {
  using Arrays = std::tuple<NdArray<std::uint8_t>, NdArray<double>, std::vector<float>, Blob>;
  constexpr Channel<Holder<Arrays>> kFrames{"t.frame"};
  const Holder<Arrays> sent{
      7,
      {NdArray<std::uint8_t>({301}), NdArray({300, 400}, counting<double>(120'000)),
       counting<float>(200'000), Blob{Bytes(1'000, 'b')}}};
  TestNode node;
  auto other = open_worker(node);
  auto client = must(Client::connect({.endpoint = node.endpoint(), .timeout = kLong}));
  const auto events = must(other.subscribe("t.frame", {.where = "number = 7", .zero_copy = true}));
  must(node.wait_listener("t.frame", kLong));
  must(kFrames.publish(node, sent, kLong));
  must(kFrames.publish(client, sent, kLong));
  auto stored = kFrames.durable(sent);
  stored.require = 0;
  must(node.publish_durable(stored));
  for (int count = 0; count != 3; ++count) {
    const auto event = must(events.next(kLong)).value();
    auto got = must(kFrames.decode(event));
    CHECK((got.value == sent.value));
    auto& doubles = std::get<1>(got.value);
    const auto* shared = reinterpret_cast<const char*>(doubles.data().data());
    if (count == 0) CHECK(shared == event.bytes().data() + 320);
    doubles.mutable_data()[0] = 1;
    CHECK((must(kFrames.decode(event)).value == sent.value));
    const auto untyped = must(Channel<Holder<Value>>::decode(event)).value;
    CHECK((must(unpack<Arrays>(untyped)) == sent.value));
    CHECK(Channel<Holder<Value>>("t").durable({7, untyped}).payload == event.bytes());
    CHECK(unpack<Holder<Arrays>>(event.params).error().message.ends_with("with a Channel"));
  }
  const auto too_large = Channel<Holder<NdArray<double>>>("t").publish(
      node, {0, NdArray<double>({(limits::kEventPayloadBytes / 8) + 1})});
  CHECK_THAT(too_large.error().message, Catch::Contains("the limit is 64 MiB"));
}

TEST_CASE("typed: members that are marked are not sent") {
  CHECK(pack(Constructed<true>{}) == Value{{"value", 2.0}});
  CHECK(pack(Redescribed{{2}}) == Value{{"value", 2.0}, {"gain", nullptr}, {"extra", nullptr}});
}

TEST_CASE("typed: a subscriber names a description that the other side's compiler has missed") {
  const auto why = [](const auto& receiver, const DurableEvent& sent) {
    ReceivedEvent event;
    event.headers = sent.headers;
    return receiver.decode(event).error().message;
  };
  constexpr Channel<Raw> kRaw{"t"};
  constexpr Channel<Holder<int>> kDescribed{"t"};
  CHECK_THAT(why(kDescribed, kRaw.durable({})),
             Catch::Contains("the publisher sends the struct as raw"));
  CHECK_THAT(why(kRaw, kDescribed.durable({})), Catch::Contains("struct's own namespace"));
}

}  // namespace headrace::test::typed_arrays
