// Reads a property of the connection over which a frame came, such as "Peer-Address".
//
// libzmq's thread writes the properties before it queues the connection's first frame, and never
// changes them. The thread sanitizer cannot see that order, because libzmq is not instrumented. So
// a sanitized build copies the value unchecked, and checks all that is done with the copy.
#pragma once

#include <string>
#include <string_view>
#include <zmq.hpp>

#include "transport/system/thread_sanitizer.h"

namespace headrace::transport {

#ifdef HEADRACE_THREAD_SANITIZER
using ConnectionProperty = std::string;
#else
using ConnectionProperty = std::string_view;
#endif

// The result is empty if there is no such property. It must not outlive the frame.
inline ConnectionProperty property_of(zmq::message_t& frame, const char* name) {
  return unchecked([&] {
    const char* value = zmq_msg_gets(frame.handle(), name);
    return ConnectionProperty(value != nullptr ? value : "");
  });
}

}  // namespace headrace::transport
