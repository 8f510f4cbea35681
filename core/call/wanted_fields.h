// Lists the wire fields of a registration. `T` is Wanted or RegistrationInfo.
#pragma once

#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"
#include "headrace/registration.h"

namespace headrace::call {

template <typename T>
struct WantedFields {
  T& of;

  template <typename Fields>
  void fields(Fields& f) {
    f.text(of.topic, limits::kTopicBytes).flag(of.sink).text(of.where, limits::kSelectorBytes);
    f.flag(of.phase).span(of.every).number(of.count).text(of.group, limits::kTopicBytes);
    f.flag(of.latest).number(of.overflow).number(of.queue).later(of.aside, false);
  }
};
template <typename T>
WantedFields(T&) -> WantedFields<T>;

}  // namespace headrace::call
