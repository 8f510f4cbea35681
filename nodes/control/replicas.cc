#include "headrace/replicas.h"

#include "nodes/control/replica_change.h"

namespace headrace {

Result<ReplicaSetInfo> Replicas::create(const std::string& name,
                                        const std::vector<std::string>& hosts, Millis timeout) {
  return create_with(name, hosts, {}, timeout);
}

Result<ReplicaSetInfo> Replicas::create_with(const std::string& name,
                                             const std::vector<std::string>& hosts,
                                             CreateSetOptions options, Millis timeout) {
  return control::ReplicaChange(target_, timeout).create(name, hosts, options);
}

Result<std::vector<ReplicaSetInfo>> Replicas::list(Millis timeout) const {
  return control::list_replica_sets({target_, timeout});
}

Result<ReplicaSetInfo> Replicas::add(const std::string& name, const std::string& host,
                                     Millis timeout) {
  return add_with(name, host, {}, timeout);
}

Result<ReplicaSetInfo> Replicas::add_with(const std::string& name, const std::string& host,
                                          AddHostOptions options, Millis timeout) {
  return control::ReplicaChange(target_, timeout).add(name, host, options.wait);
}

Result<ReplicaSetInfo> Replicas::remove(const std::string& name, const std::string& host,
                                        bool force, Millis timeout) {
  control::ReplicaChange change(target_, timeout);
  if (force) change.accept_loss();
  return change.remove(name, host, force);
}

Result<ReplicaSetInfo> Replicas::promote(const std::string& name, const std::string& host,
                                         Millis timeout) {
  return control::ReplicaChange(target_, timeout).promote(name, host);
}

Result<ReplicaSetInfo> Replicas::recover(const std::string& name, const std::string& host,
                                         Millis timeout) {
  return recover(name, host, false, timeout);
}

Result<ReplicaSetInfo> Replicas::recover(const std::string& name, const std::string& host,
                                         bool force, Millis timeout) {
  control::ReplicaChange change(target_, timeout);
  if (force) change.accept_loss();
  return change.recover(name, host);
}

Result<void> Replicas::dissolve(const std::string& name, const std::string& heir, Millis timeout) {
  return control::ReplicaChange(target_, timeout).dissolve(name, heir).map([](const NodeId&) {});
}

}  // namespace headrace
