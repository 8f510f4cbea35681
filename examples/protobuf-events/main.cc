// Sends a protobuf message from one node to another.
#include <headrace/typed.h>

#include <iostream>

#include "pose.pb.h"

namespace hr = headrace;

constexpr hr::Channel<robot::Pose> kPose{"robot.pose"};

int main() try {
  auto arm = hr::Node::open({.beacon = false}).value();
  auto display = hr::Node::open({.join = {arm.endpoint()}, .beacon = false}).value();

  const auto show = [&](const robot::Pose& pose, const hr::Event& event) {
    std::cout << pose.frame() << " has " << pose.joints_size() << " joints ("
              << event.headers.at("content-type") << ")\n";
    display.stop();
  };
  const auto poses = kPose.subscribe(display, show).value();
  arm.wait_listener(kPose.topic()).value();

  robot::Pose pose;
  pose.set_frame("left arm");
  for (const double angle : {0.0, 0.5, 1.5}) pose.add_joints(angle);
  kPose.publish(arm, pose).value();
  display.run().value();
} catch (const hr::BadResult& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
