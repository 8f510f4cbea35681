// A worker in Qt's event loop. A timer finishes the job while the node is already closing.
#include <QCoreApplication>
#include <QSocketNotifier>
#include <QTimer>
#include <iostream>

#include "headrace/typed.h"

namespace hr = headrace;
using namespace std::chrono_literals;

int main(int argc, char** argv) try {
  const QCoreApplication app(argc, argv);
  auto owner = hr::Node::open({.data = "data", .beacon = false}).value();
  auto worker = hr::Node::open({.join = {owner.endpoint()}, .beacon = false}).value();
  const QSocketNotifier ready(worker.descriptor().value(), QSocketNotifier::Read);
  QObject::connect(&ready, &QSocketNotifier::activated, [&] { worker.run_ready(); });

  const auto quit = [](const hr::Result<void>& closed) { QCoreApplication::exit(closed ? 0 : 1); };
  const auto expose = [&](hr::RunningJob& job) {
    QTimer::singleShot(500ms,
                       [later = job.defer()] { later.finish(hr::JobOutcome::ok("exposed")); });
    worker.close_async(20s, quit).value();  // A real program would do this when its window closes.
    return hr::JobOutcome::later();
  };
  const auto consumer = worker.consume("camera.expose", expose).value();
  const auto job = owner.jobs().add({.topic = "camera.expose"}).value();

  const int status = QCoreApplication::exec();
  std::cout << hr::unpack<std::string>(job.result(5s).value()).value() << '\n';
  return status;
} catch (const hr::BadResult& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
