#include "core/client/frame_writer.h"

#include <utility>

#include "core/call/large_add.h"
#include "core/wire/blob.h"
#include "core/wire/call.h"
#include "headrace/limits/messages.h"

namespace headrace::client {

wire::Lane FrameWriter::write(std::uint64_t number, call::Any& call, bool repeat,
                              bool is_large_add) {
  message_.clear();
  const call::Cut cut = [this](BytesView payload) {
    wire::cut_blob(++last_blob_, payload, limits::kChunkBytes,
                   [this](const Bytes& piece) { lane(wire::Lane::kData).append(piece); });
    return last_blob_;
  };
  if (is_large_add) {
    auto& add = std::get<call::AddJobs>(call);
    add.repeat = add.repeat || repeat;
    encode_large_add(message_, number, add, cut);
  } else {
    encode(message_, number, call, repeat, cut);
  }
  const auto which = lane_of(call, message_);
  lane(which).append(message_);
  return which;
}

void FrameWriter::write_hello(std::uint64_t number, call::Hello hello) {
  wire::FrameBuilder& control = lane(wire::Lane::kControl);
  const auto head = control.head();
  control.set_head({});
  call::Any call(std::move(hello));
  write(number, call);
  control.set_head(head);
}

void FrameWriter::write_alive(const wire::ClientAlive& alive) {
  message_.clear();
  encode(message_, alive);
  lane(wire::Lane::kControl).append(message_);
}

void FrameWriter::address_to(const Greeting& node) {
  for (auto& builder : lanes_) {
    builder.set_head({.cluster = wire::cluster_hash(node.cluster),
                      .receiver = node.id,
                      .receiver_incarnation = node.incarnation});
  }
}

void FrameWriter::clear() {
  for (auto& builder : lanes_) builder.clear();
}

}  // namespace headrace::client
