#include "core/store/compaction_env.h"

#include <chrono>
#include <memory>

namespace headrace {

void CompactionEnv::go_on() {
  std::call_once(once_, [this] { go_.set_value(); });
}

void CompactionEnv::Schedule(void (*function)(void*), void* argument) {
  using Task = std::function<void()>;
  auto task = std::make_unique<Task>([this, function, argument] {
    going_.wait_for(std::chrono::minutes(1));
    go_on();
    function(argument);
  });
  target()->Schedule([](void* mine) { (*std::unique_ptr<Task>(static_cast<Task*>(mine)))(); },
                     task.release());
}

leveldb::Status CompactionEnv::NewWritableFile(const std::string& name,
                                               leveldb::WritableFile** file) {
  if (name.ends_with(".ldb")) {
    *file = nullptr;
    if (broken_off_) return leveldb::Status::IOError(name, "the store is being closed");
    before_table_();
  }
  return target()->NewWritableFile(name, file);
}

}  // namespace headrace
