#include "core/call/answers.h"

#include <algorithm>

#include "core/call/durable_codec.h"
#include "core/call/fields.h"
#include "core/call/job/info_codec.h"
#include "core/call/wanted_fields.h"
#include "core/rows/hosts.h"
#include "headrace/limits/events.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/metrics.h"

namespace headrace::call {
namespace {

// These structs list the fields that cross the wire, in order. See fields.h.
struct MemberRow {
  Member& member;
  WallTime now;

  template <typename Fields>
  void fields(Fields& f) {
    auto age = std::max(std::chrono::floor<Millis>(now - member.since), Millis{0});
    f.id(member.id).text(member.name, limits::kNameBytes).text(member.state, 16);
    f.text(member.endpoint, limits::kEndpointBytes).number(member.incarnation);
    f.map(member.tags, limits::kTags, limits::kTagsBytes);
    f.text(member.data_endpoint, limits::kEndpointBytes).number(member.advert_version).span(age);
    member.since = now - std::clamp<Millis>(age, Millis{0}, std::chrono::hours{24 * 365 * 10});
    f.span(member.round_trip).span(member.clock_skew);
    f.text(member.security, limits::kNameBytes).text(member.credential, limits::kNameBytes);
    f.text(member.version, limits::kNameBytes).flag(member.has_store).flag(member.draining);
    f.number(member.protocol_level).text(member.key, limits::kNameBytes);
    f.flag(member.revoked).flag(member.leaf);
    member.host = host_of(member.name, member.tags);
  }
};

struct RegistrationRow {
  RegistrationInfo& info;

  template <typename Fields>
  void fields(Fields& f) {
    WantedFields wanted{info};
    f.number(info.id).one(wanted).number(info.offered).number(info.acted);
    f.number(info.failed).number(info.dropped).number_or_nil(info.left);
  }
};

struct PublishedRow {
  Published& published;

  template <typename Fields>
  void fields(Fields& f) {
    f.id(published.id).number(published.destinations).number(published.dropped);
  }
};

struct SettingRow {
  Setting& setting;

  template <typename Fields>
  void fields(Fields& f) {
    f.text(setting.name, limits::kSettingNameBytes).number(setting.version).id(setting.node);
    f.value(setting.value, limits::kSettingBytes);
  }
};

struct MetricRow {
  Metric& metric;

  template <typename Fields>
  void fields(Fields& f) {
    f.text(metric.name, limits::kMetricNameBytes).number(metric.kind, 1).number(metric.value);
    f.text(metric.help, limits::kMetricHelpBytes);
  }
};

template <typename Form, typename T, typename... More>
Bytes list_of(const std::vector<T>& rows, const More&... more) {
  Bytes body;
  wire::Writer(body).array(rows.size());
  for (auto copy : rows) {
    Form row{copy, more...};
    Put::whole(body, row);
  }
  return body;
}

template <typename Form, typename T, typename... More>
bool read_list(BytesView body, std::size_t most, std::vector<T>& rows, const More&... more) {
  wire::Reader in(body);
  const auto count = in.array(most);
  for (std::size_t i = 0; i < count && in.ok(); ++i) {
    Form row{rows.emplace_back(), more...};
    Get::whole(in, row);
  }
  return in.ok();
}

struct Encoder {
  const Terms& terms;

  Result<Bytes> operator()(const Nothing&) const { return Bytes{}; }
  Result<Bytes> operator()(const Bytes& body) const { return body; }
  Result<Bytes> operator()(const Greeting& answer) const { return to_bytes(answer); }
  Result<Bytes> operator()(const Added& answer) const { return to_bytes(answer); }
  Result<Bytes> operator()(const SettingChanged& answer) const { return to_bytes(answer); }
  Result<Bytes> operator()(const JobInfo& info) const {
    return encode_info(info, terms.result_bytes);
  }
  Result<Bytes> operator()(const FoundJobs& found) const {
    return encode_infos(found.jobs) + to_bytes(FoundJobs{.end = found.end,
                                                         .count = found.count,
                                                         .cut = found.cut,
                                                         .passed_below = found.passed_below,
                                                         .has_other_owners = found.has_other_owners,
                                                         .queue_elsewhere = found.queue_elsewhere});
  }
  Result<Bytes> operator()(const ChangedJobs& answer) const { return to_bytes(answer); }
  Result<Bytes> operator()(const QueueView& answer) const { return to_body(answer); }
  Result<Bytes> operator()(const Committed& answer) const { return to_body(answer); }
  Result<Bytes> operator()(const std::vector<Member>& rows) const {
    return list_of<MemberRow>(rows, terms.now);
  }
  Result<Bytes> operator()(const std::vector<RegistrationInfo>& rows) const {
    return list_of<RegistrationRow>(rows);
  }
  Result<Bytes> operator()(const std::vector<Setting>& rows) const {
    return list_of<SettingRow>(rows);
  }
  Result<Bytes> operator()(const std::vector<Metric>& rows) const {
    return list_of<MetricRow>(rows);
  }
};

}  // namespace

Result<Bytes> to_body(const Answer& answer, const Terms& terms) {
  return std::visit(Encoder{terms}, answer);
}

bool from_body(BytesView, const Terms&, Nothing&) { return true; }
bool from_body(BytesView body, const Terms&, Greeting& answer) { return from_bytes(body, answer); }
bool from_body(BytesView body, const Terms&, Added& answer) { return from_bytes(body, answer); }
bool from_body(BytesView body, const Terms&, SettingChanged& answer) {
  return from_bytes(body, answer);
}
bool from_body(BytesView body, const Terms&, ChangedJobs& answer) {
  return from_bytes(body, answer);
}
bool from_body(BytesView body, const Terms&, FoundJobs& answer) {
  wire::Reader in(body);
  answer.jobs = read_infos(in);
  Get::whole(in, answer);
  return in.ok();
}
bool from_body(BytesView body, const Terms&, JobInfo& answer) {
  wire::Reader in(body);
  auto jobs = read_infos(in);
  if (!in.ok() || jobs.size() != 1) return false;
  answer = std::move(jobs.front());
  return true;
}
bool from_body(BytesView body, const Terms& terms, std::vector<Member>& answer) {
  return read_list<MemberRow>(body, limits::kMembers, answer, terms.now);
}
bool from_body(BytesView body, const Terms&, std::vector<RegistrationInfo>& answer) {
  return read_list<RegistrationRow>(body, limits::kRegistrations, answer);
}
bool from_body(BytesView body, const Terms&, std::vector<Setting>& answer) {
  return read_list<SettingRow>(body, limits::kSettings, answer);
}
bool from_body(BytesView body, const Terms&, std::vector<Metric>& answer) {
  return read_list<MetricRow>(body, limits::kMetrics, answer);
}
bool from_body(BytesView body, const Terms&, Committed& answer) { return from_body(body, answer); }
bool from_body(BytesView body, const Terms&, Bytes& answer) {
  answer = Bytes(body);
  return true;
}

Bytes to_body(const Published& published) {
  auto copy = published;
  return to_bytes(PublishedRow{copy});
}
bool from_body(BytesView body, Published& published) {
  PublishedRow row{published};
  return from_bytes(body, row);
}
Bytes to_body(const std::vector<RawAnswer>& answers) {
  Bytes body;
  wire::Writer(body).array(answers.size());
  for (auto answer : answers) Put::whole(body, answer);
  return body;
}
bool from_body(BytesView body, std::vector<RawAnswer>& answers) {
  wire::Reader in(body);
  const auto count = in.array(limits::kValueElements);
  for (std::size_t i = 0; i < count && in.ok(); ++i) Get::whole(in, answers.emplace_back());
  return in.ok();
}

}  // namespace headrace::call
