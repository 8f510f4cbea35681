#include "core/call/job/delivery_codec.h"

#include "headrace/limits/jobs.h"
#include "headrace/limits/messages.h"

namespace headrace::wire {
namespace {

constexpr std::size_t kDeliveryFields = 6;
constexpr std::size_t kMostDeliveryFields = 64;  // Further fields of a stored row are skipped.

}  // namespace

void put(Writer& out, const std::vector<JobDelivery>& deliveries) {
  out.array(deliveries.size());
  for (const JobDelivery& delivery : deliveries) {
    out.array(kDeliveryFields).id(delivery.node).bin(delivery.worker).time(delivery.started);
    delivery.ended ? out.time(*delivery.ended) : out.nil();
    out.u64(static_cast<std::uint64_t>(delivery.outcome)).bin(delivery.error);
  }
}

void read(Reader& in, std::vector<JobDelivery>& deliveries) {
  for (auto left = in.array(limits::kLoggedDeliveries + 1); left > 0 && in.ok(); --left) {
    auto fields = in.array(kMostDeliveryFields);
    if (fields < kDeliveryFields) in.fail();
    JobDelivery& delivery = deliveries.emplace_back();
    delivery.node = in.id<NodeId>();
    delivery.worker = in.bin(limits::kWorkerNameBytes);
    delivery.started = in.time();
    if (!in.try_nil()) delivery.ended = in.time();
    delivery.outcome = static_cast<DeliveryOutcome>(in.u64(UINT8_MAX));
    delivery.error = in.bin(limits::kErrorBytes);
    for (; fields > kDeliveryFields && in.ok(); --fields) in.skip();
  }
}

}  // namespace headrace::wire
