// Calls about a node's state and the shared records. calls.h explains what a call type declares.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/call/action.h"
#include "core/call/answers.h"
#include "core/call/fields.h"
#include "core/trust/revocations.h"
#include "core/wire/settings.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/security.h"

namespace headrace::call {

// A client's first call. Until the answer arrives, the client's frames name cluster 0 and no
// receiver. A node therefore answers this call whatever the frame header says.
struct Hello {
  static constexpr Kind kKind{101};
  static constexpr Server kServer = Server::kNode;
  static constexpr Action kAction = Action::kConnect;
  using Answer = Greeting;
  std::string user{};  // Who runs the client, for the log. The node does not verify this.
  NodeId set{};        // The replica set or other owner to which the client keeps, or zero.
  // The digest of the revocations that the client has. 0 if the client wants none.
  std::uint64_t revocations = 0;
  bool asks_for_stores = false;  // See Greeting::has_only_one_owner.

  template <typename Fields>
  void fields(Fields& f) {
    f.later(user, std::string{}).later(set, NodeId{}).later(revocations, std::uint64_t{0});
    f.later(asks_for_stores, false);
  }
};

struct ListMembers {
  static constexpr Kind kKind{95};
  static constexpr Server kServer = Server::kNode;
  static constexpr Action kAction = Action::kRead;
  using Answer = std::vector<Member>;
  NodeId node{};  // The node to ask. Zero means the node that receives the call.

  NodeId addressee() const { return node; }
  template <typename Fields>
  void fields(Fields& f) {
    f.id(node);
  }
};

struct ListRegistrations {  // Lists only the answering node's registrations.
  static constexpr Kind kKind{105};
  static constexpr Server kServer = Server::kNode;
  static constexpr Action kAction = Action::kRead;
  using Answer = std::vector<RegistrationInfo>;

  template <typename Fields>
  void fields(Fields&) {}
};

struct ChangeSetting {
  static constexpr Kind kKind{124};
  static constexpr Server kServer = Server::kOwner;
  static constexpr Action kAction = Action::kManage;
  static constexpr bool kChanges = true;
  using Answer = SettingChanged;
  wire::ChangeId change{};  // The same in every repeat of the call.
  std::string name{};
  std::optional<Bytes> value{};  // Encoded. No value removes the setting.
  bool repeat = false;           // The change may have been made already.

  template <typename Fields>
  void fields(Fields& f) {
    f.id(change).text(name, limits::kSettingNameBytes).bin(value, limits::kSettingBytes);
    f.flag(repeat);
  }
};

struct ReadSettings {
  static constexpr Kind kKind{125};
  static constexpr Server kServer = Server::kOwner;
  static constexpr Action kAction = Action::kRead;
  using Answer = std::vector<Setting>;
  std::string name{};
  bool prefix = false;  // Asks for a page of the settings whose names begin with `name`.
  std::string after{};  // The last name of the previous page.

  template <typename Fields>
  void fields(Fields& f) {
    f.text(name, limits::kSettingNameBytes).flag(prefix).text(after, limits::kSettingNameBytes);
  }
};

struct ReadMetrics {
  static constexpr Kind kKind{119};
  static constexpr Server kServer = Server::kNode;
  static constexpr Action kAction = Action::kRead;
  using Answer = std::vector<Metric>;
  NodeId node{};  // zero: the node that receives the call

  NodeId addressee() const { return node; }
  template <typename Fields>
  void fields(Fields& f) {
    f.id(node);
  }
};

struct Revoke {
  static constexpr Kind kKind{126};
  static constexpr Server kServer = Server::kNode;
  static constexpr Action kAction = Action::kManage;
  static constexpr bool kChanges = true;
  using Answer = Nothing;
  std::vector<Bytes> revocations{};

  template <typename Fields>
  void fields(Fields& f) {
    f.bins(revocations, limits::kRevocations, trust::kRevocationBytes);
  }
};

// Makes a daemon apply its configuration file. A repeat finds nothing left to change.
struct Reload {
  static constexpr Kind kKind{143};
  static constexpr Server kServer = Server::kNode;
  static constexpr Action kAction = Action::kManageDaemon;
  static constexpr bool kChanges = true;
  using Answer = Bytes;  // A ReloadReport: nodes/daemon/reload_report.h.

  template <typename Fields>
  void fields(Fields&) {}
};

// Asks what Reload would answer, and changes nothing.
struct PreviewReload {
  static constexpr Kind kKind{144};
  static constexpr Server kServer = Server::kNode;
  static constexpr Action kAction = Action::kManageDaemon;
  using Answer = Bytes;

  template <typename Fields>
  void fields(Fields&) {}
};

}  // namespace headrace::call
