// Renders frames for movie.py, until you press Ctrl-C. The optional argument is the node to join.
// By default, that is the store of the machine's pairing, or else the store on this machine.
#include <headrace/client.h>
#include <headrace/typed.h>

#include <iostream>

namespace hr = headrace;

struct Render {
  int number = 0;
  int steps = 3;
};
constexpr auto headrace_fields(const Render*) {
  return std::tuple{hr::field("number", &Render::number),
                    hr::optional_field("steps", &Render::steps)};
}

struct Frame {
  int number = 0;
  std::vector<double> pixels{};
};
constexpr auto headrace_fields(const Frame*) {
  return std::tuple{hr::field("number", &Frame::number), hr::field("pixels", &Frame::pixels)};
}

constexpr hr::Task<Render, Frame> kRender{"native.render", {.backoff = hr::Millis{200}}};

hr::Outcome<Frame> render(const Render& args, hr::RunningJob& job) {
  const std::stop_token stop = hr::stop_token(job);
  Frame frame{args.number, {}};
  for (int step = 1; step <= args.steps; ++step) {
    if (stop.stop_requested()) return hr::JobOutcome::hand_back();
    frame.pixels.push_back(step * 0.5);
    job.progress(step, args.steps);
  }
  job.mark_complete();  // The result counts even if a stop has arrived during the last step.
  return frame;
}

int main(int argc, char** argv) try {
  auto options = argc > 1 ? hr::NodeOptions{.join = {argv[1]}}
                          : hr::options_to_join(std::string(hr::kUnnamedEndpoint)).value();
  auto node = hr::Node::open(std::move(options)).value();
  const auto worker = kRender.consume(node, render, {.parallel = 4}).value();
  std::cout << "waiting for jobs\n" << std::flush;
  node.run().value();
  node.close().value();
} catch (const hr::BadResult& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
