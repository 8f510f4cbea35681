// Messages about shared records, back to back, as a node gets them from a member of its cluster.
#include <cstdint>
#include <string>

#include "core/base/check.h"
#include "core/settings/shared_settings.h"
#include "core/store/memory_store.h"
#include "core/wire/frame.h"

using namespace headrace;

namespace {

template <typename Message>
void repeat(BytesView message) {
  wire::Reader in(message);
  in.array(64);
  in.u64();
  Message once, again;
  if (!decode(in, once)) return;
  Bytes bytes;
  encode(bytes, once);
  wire::Reader second(bytes);
  second.array(64);
  second.u64();
  HEADRACE_CHECK(decode(second, again) && again == once);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  // A buffer of its own size, so that a step past its end shows.
  const std::string all(reinterpret_cast<const char*>(data), size);
  const auto self = NodeId::from_halves(1, 1);
  const auto other = NodeId::from_raw(Bytes(16, '\x11'));
  MonoTime now{std::chrono::hours{1}};
  Random random(1);
  MemoryStore store;
  SharedSettings settings(self, random);
  HEADRACE_CHECK(settings.open(now, **store.snapshot()).has_value());
  settings.set_live(now, other, true);
  const auto end_turn = [&] {
    Turn turn;
    settings.end_turn(turn);
    const auto output = turn.end();
    for (const auto& commit : output.commits) HEADRACE_CHECK(store.write(commit.batch, true).has_value());
    for (const auto& [after, action] : output.actions) {
      const auto& mail = std::get<Send>(action);
      HEADRACE_CHECK(mail.to == other && mail.message.size() <= wire::kMessageBytes);
    }
  };
  wire::Reader messages(all);
  while (messages.ok() && !messages.at_end()) {
    const auto message = messages.raw();
    repeat<wire::SettingDigest>(message);
    repeat<wire::SettingRange>(message);
    repeat<wire::SettingRecords>(message);
    repeat<wire::SettingChanges>(message);
    wire::Reader in(message);
    in.array(64);
    const auto kind = static_cast<wire::Kind>(in.u64(UINT8_MAX));
    if (in.ok()) settings.receive(now, other, kind, in);
    now += Millis{700};
    settings.tick(now);
    end_turn();
  }
  // It goes on, and what it holds is on its disk.
  HEADRACE_CHECK(settings.change("after", BytesView("\x01"), {}).has_value());
  end_turn();
  SettingsTable again;
  HEADRACE_CHECK(again.load(**store.snapshot()) == 0u);
  HEADRACE_CHECK(again.all() == settings.table().all());
  return 0;
}
