#include "headrace/print.h"

#include "headrace/json.h"

namespace headrace {

std::ostream& operator<<(std::ostream& out, const Value& value) { return out << to_json(value); }
std::ostream& operator<<(std::ostream& out, const ParamSet& params) { return out << Value(params); }
std::ostream& operator<<(std::ostream& out, Code code) { return out << code_name(code); }

std::ostream& operator<<(std::ostream& out, const Error& error) {
  return out << error.code << ": " << error.message;
}

std::ostream& operator<<(std::ostream& out, StopReason reason) {
  switch (reason) {
    case StopReason::kNone: return out << "none";
    case StopReason::kClosing: return out << "closing";
    case StopReason::kSoftTimeLimit: return out << "soft_time_limit";
    case StopReason::kStopped: return out << "stopped";
    case StopReason::kLost: return out << "lost";
    case StopReason::kTimeLimit: return out << "time_limit";
  }
  return out << "unknown";
}

std::ostream& operator<<(std::ostream& out, JobEnd::Kind kind) {
  switch (kind) {
    case JobEnd::Kind::kOk: return out << "ok";
    case JobEnd::Kind::kFail: return out << "fail";
    case JobEnd::Kind::kCancel: return out << "cancel";
    case JobEnd::Kind::kGiveUp: return out << "give_up";
    case JobEnd::Kind::kHandBack: return out << "hand_back";
  }
  return out << "unknown";
}

}  // namespace headrace
