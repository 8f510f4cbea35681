// A whole node as one machine: mail, calls, and the one output rule.
#include "core/value/value_codec.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"
#include "tests/unit/peer/peer_world.h"

namespace headrace {

using namespace std::chrono_literals;

namespace {

MonoTime in(const PeerWorld& w, Nanos time) { return w.now.mono + time; }

JobId add(PeerWorld& w, TestPeer& at, NewJob job = new_job()) {
  const auto call = w.next_call();
  at.peer->ask(w.now, call, call::AddJobs{false, {std::move(job)}}, in(w, 30s));
  w.until([&] { return at.answers.contains(call); });
  REQUIRE(at.answers.at(call));
  return std::get<Added>(*at.answers.at(call)).ids.front();
}

JobInfo get(PeerWorld& w, TestPeer& at, const JobId& id) {
  const auto call = w.next_call();
  at.peer->ask(w.now, call, call::GetJob{id}, in(w, 5s));
  w.until([&] { return at.answers.contains(call); });
  const auto& answer = at.answers.at(call);
  REQUIRE(answer);
  return std::get<JobInfo>(*answer);
}

std::size_t count(const PeerWorld& w, wire::Kind kind) {
  std::size_t count = 0;
  for (const auto& [to, message] : w.seen) count += kind_of(message) == kind;
  return count;
}

}  // namespace

TEST_CASE("A job added at one node runs at another and has one outcome") {
  PeerWorld w;
  auto& owner = w.add(1, true);
  auto& worker = w.add(2, false);
  worker.peer->add_consumer(w.now, {*TopicPattern::parse("work"), 1, {}});
  w.meet();
  const auto id = add(w, owner);
  REQUIRE(w.until([&] { return worker.started.size() == 1; }));
  CHECK(worker.started[0].job->id == id);
  CHECK(get(w, owner, id).state == JobState::kActive);
  w.finish(worker, 0);
  CHECK(get(w, owner, id).state == JobState::kSucceeded);
  CHECK(get(w, owner, id).consumer == worker.id());
  w.advance(60s);
  CHECK(worker.started.size() == 1);
  CHECK(worker.peer->idle());
  CHECK(owner.peer->bad_frames() + worker.peer->bad_frames() == 0);
  CHECK(owner.peer->unknown_kinds() + worker.peer->unknown_kinds() == 0);
}

TEST_CASE("A large result of which a piece is lost comes again, and its job runs once") {
  PeerWorld w;
  auto& owner = w.add(1, true);
  auto& worker = w.add(2, false);
  worker.peer->add_consumer(w.now, {*TopicPattern::parse("work"), 1, {}});
  w.meet();
  const auto id = add(w, owner);
  REQUIRE(w.until([&] { return worker.started.size() == 1; }));
  owner.peer->ask(w.now, 1000, call::WaitJob{id}, in(w, 60s));
  worker.peer->ask(w.now, 1000, call::WaitJob{id}, in(w, 60s));
  std::size_t pieces = 0;
  w.loses = [&](BytesView message) { return kind_of(message) == wire::Kind::kBlob && ++pieces == 3; };
  const Value value(Blob{Bytes(limits::kJobPayloadBytes, 'r')});
  w.finish(worker, 0, {JobEnd::Kind::kOk, encode(value, limits::kResultBytes).value(), {}, {}});
  CHECK_FALSE(owner.answers.contains(1000));
  CHECK(get(w, owner, id).state == JobState::kActive);
  w.advance(10s);
  REQUIRE(owner.answers.contains(1000));
  CHECK((std::get<JobInfo>(*owner.answers.at(1000)).result == value));
  REQUIRE(worker.answers.contains(1000));
  CHECK((std::get<JobInfo>(*worker.answers.at(1000)).result == value));
  CHECK((get(w, worker, id).result == value));
  CHECK(worker.peer->idle());
  CHECK(worker.started.size() == 1);
  CHECK(owner.peer->bad_frames() + worker.peer->bad_frames() == 0);
}

TEST_CASE("A node runs its own jobs") {
  PeerWorld w;
  auto& owner = w.add(1, true);
  owner.peer->add_consumer(w.now, {*TopicPattern::parse("*"), 1, {}});
  w.settle();
  const auto id = add(w, owner);
  REQUIRE(w.until([&] { return owner.started.size() == 1; }));
  w.finish(owner, 0);
  CHECK(get(w, owner, id).state == JobState::kSucceeded);
}

TEST_CASE("A handler that runs long is not told to stop while its owner is there") {
  PeerWorld w;
  auto& owner = w.add(1, true);
  auto& worker = w.add(2, false);
  worker.peer->add_consumer(w.now, {*TopicPattern::parse("*"), 1, {}});
  w.meet();
  const auto id = add(w, owner);
  w.until([&] { return worker.started.size() == 1; });
  w.advance(120s);
  CHECK(worker.stopped.empty());
  CHECK(worker.started.size() == 1);
  CHECK(get(w, owner, id).deliveries == 1);
}

TEST_CASE("A consumer that stops ends what it runs: once, uncharged") {
  PeerWorld w;
  auto& owner = w.add(1, true);
  auto& first = w.add(2, false);
  auto& second = w.add(3, false);
  const auto number = first.peer->add_consumer(w.now, {*TopicPattern::parse("*"), 1, {}});
  w.meet();
  const auto id = add(w, owner);
  w.until([&] { return first.started.size() == 1; });
  second.peer->add_consumer(w.now, {*TopicPattern::parse("*"), 1, {}});
  first.peer->stop_consumer(w.now, number);
  w.advance(60s);
  CHECK(second.started.empty());
  w.finish(first, 0);
  w.advance(1s);
  CHECK(first.peer->idle());
  CHECK(get(w, owner, id).state == JobState::kSucceeded);
  CHECK(get(w, owner, id).deliveries == 1);
}

TEST_CASE("A node that leaves hands back what it still runs: another runs it at once, uncharged") {
  PeerWorld w;
  auto& owner = w.add(1, true);
  auto& first = w.add(2, false);
  first.peer->add_consumer(w.now, {*TopicPattern::parse("*"), 1, {}});
  w.meet();
  const auto id = add(w, owner);
  w.until([&] { return first.started.size() == 1; });
  first.peer->stop_consuming(w.now);
  auto& second = w.add(3, false);
  second.peer->add_consumer(w.now, {*TopicPattern::parse("*"), 1, {}});
  w.meet();
  first.peer->leave(w.now);
  w.advance(1s);
  REQUIRE(second.started.size() == 1);
  CHECK(get(w, owner, id).deliveries == 1);  // the second one's
  w.finish(second, 0);
  w.advance(1s);
  CHECK(get(w, owner, id).state == JobState::kSucceeded);
}

TEST_CASE("What a consumer that stops had not started goes to the next one at once") {
  PeerWorld w;
  auto& node = w.add(1, true);
  const auto first = node.peer->add_consumer(w.now, {*TopicPattern::parse("*"), 1, Marks{4, 2}});
  w.settle();
  for (int i = 0; i < 4; ++i) add(w, node, new_job());
  REQUIRE(node.started.size() == 1);
  w.advance(1s);
  node.peer->stop_consumer(w.now, first);
  w.settle();
  node.peer->add_consumer(w.now, {*TopicPattern::parse("*"), 1, {}});
  w.advance(300ms);
  for (std::size_t i = 1; i < 4; ++i) {
    REQUIRE(node.started.size() > i);
    w.finish(node, i);
    w.advance(300ms);
  }
}

TEST_CASE("Nothing is told before it is on disk") {
  PeerWorld w;
  auto& owner = w.add(1, true);
  owner.peer->add_consumer(w.now, {*TopicPattern::parse("*"), 1, {}});
  w.settle();
  add(w, owner);
  w.until([&] { return owner.started.size() == 1; });
  w.finish(owner, 0);
  owner.disk_stands_still = true;
  const auto call = w.next_call();
  owner.peer->ask(w.now, call, call::AddJobs{false, {new_job(), new_job()}}, in(w, 30s));  // one would start early
  w.advance(5s);
  CHECK_FALSE(owner.answers.contains(call));
  CHECK(owner.started.size() == 1);
  owner.disk_stands_still = false;
  w.advance(100ms);
  CHECK(owner.answers.contains(call));
  CHECK(owner.started.size() >= 2);
}

TEST_CASE("Commits are numbered through all lives of a store") {
  PeerWorld w;
  auto& node = w.add(1, true);
  w.settle();
  const auto last = node.synced;
  REQUIRE(last > 0);
  auto config = node.peer->config();
  ++config.incarnation;
  node.peer.reset();
  Peer next(config, node.events);
  const auto snapshot = node.store.snapshot();
  REQUIRE(next.open(w.now, snapshot->get()));
  const auto output = next.end_turn(w.now);
  REQUIRE(output.commits.size() == 1);
  CHECK(output.commits.front().number == last + 1);
}

// --- Mail that is not ours.

TEST_CASE("Mail for another cluster, node or life is dropped and counted") {
  PeerWorld w;
  auto& one = w.add(1, true);
  auto& two = w.add(2, false);
  w.meet();
  auto head = w.head(two, one);
  wire::JobDone done;
  done.token = {1, 1};
  Bytes message;
  encode(message, done);
  const auto send = [&] {
    const auto before = one.peer->strange_mail();
    const auto sent = w.seen.size();
    w.frame(one, PeerWorld::framed(head, {message}));
    w.settle();
    std::size_t answers = 0;
    for (auto i = sent; i < w.seen.size(); ++i)
      answers += kind_of(w.seen[i].second) == wire::Kind::kJobDoneAck;
    return std::pair(one.peer->strange_mail() - before, answers);
  };
  CHECK(send() == std::pair<std::uint64_t, std::size_t>(0, 1));
  const auto dropped = std::pair<std::uint64_t, std::size_t>(1, 0);
  SECTION("cluster") { head.cluster ^= 1; }
  SECTION("receiver") { head.receiver = NodeId::from_halves(9, 9); }
  SECTION("receiver's life") { head.receiver_incarnation -= 1; }
  SECTION("sender's life") { head.sender_incarnation -= 1; }
  SECTION("a sender that is no member") { head.sender = NodeId::from_halves(9, 9); }
  CHECK(send() == dropped);
}

TEST_CASE("A frame of another version is counted and dropped") {
  PeerWorld w;
  auto& one = w.add(1, true);
  auto& two = w.add(2, false);
  w.meet();
  auto head = w.head(two, one);
  head.version = 2;
  const auto before = one.peer->strange_mail();
  w.frame(one, PeerWorld::framed(head, {Bytes("\x91\x28", 2)}));
  CHECK(one.peer->strange_mail() == before + 1);
  CHECK(one.peer->bad_frames() == 0);  // The message is cut short, so it has not been read.
}

TEST_CASE("Kinds that nobody knows are counted and passed over, and what follows them is read") {
  PeerWorld w;
  auto& one = w.add(1, true);
  auto& two = w.add(2, false);
  w.meet();
  wire::JobDone done;
  done.token = {1, 1};
  Bytes message;
  encode(message, done);
  w.seen.clear();
  w.frame(one, PeerWorld::framed(w.head(two, one),
                                 {Bytes("\x92\x3b\x01", 3), Bytes("\x91\xcc\xfa", 3), message}));
  w.settle();
  CHECK(one.peer->unknown_kinds() == 2);
  CHECK(count(w, wire::Kind::kJobDoneAck) == 1);
  CHECK(one.peer->bad_frames() == 0);
}

TEST_CASE("A client cannot speak as a node") {
  PeerWorld w;
  auto& one = w.add(1, true);
  w.settle();
  wire::JobDone done;
  done.token = {1, 1};
  Bytes message;
  encode(message, done);
  CHECK(w.ask(one, message).empty());
  CHECK(one.peer->unknown_kinds() == 1);
}

// --- Calls of the program.

TEST_CASE("A look at a job that never was says so") {
  PeerWorld w;
  auto& one = w.add(1, true);
  w.settle();
  one.peer->ask(w.now, 1, call::GetJob{JobId::from_halves(1, 2)}, in(w, 5s));
  w.settle();
  CHECK(one.answers.at(1).error().code == Code::kNotFound);
}

TEST_CASE("Waiting for a job ends with it, at once if it has ended, and at the deadline if not") {
  PeerWorld w;
  auto& one = w.add(1, true);
  one.peer->add_consumer(w.now, {*TopicPattern::parse("*"), 1, {}});
  w.settle();
  auto job = new_job();
  job.level = GENERATE(Level::kDisk, Level::kMemory);
  const auto id = add(w, one, job);
  const auto early = w.next_call();
  const auto late = w.next_call();
  const auto after = w.next_call();
  one.peer->ask(w.now, early, call::WaitJob{id}, in(w, 2s));
  one.peer->ask(w.now, late, call::WaitJob{id}, in(w, 60s));
  w.advance(1900ms);
  CHECK_FALSE(one.answers.contains(early));
  w.advance(200ms);
  CHECK(one.answers.at(early).error().code == Code::kTimeout);
  CHECK_FALSE(one.answers.contains(late));
  w.finish(one, 0);
  REQUIRE(one.answers.contains(late));
  CHECK(std::get<JobInfo>(*one.answers.at(late)).state == JobState::kSucceeded);
  one.peer->ask(w.now, after, call::WaitJob{id}, in(w, 60s));
  w.settle();
  CHECK(std::get<JobInfo>(*one.answers.at(after)).state == JobState::kSucceeded);
}

TEST_CASE("A job of level memory that nobody runs yet can be looked at and waited for") {
  PeerWorld w;
  auto& one = w.add(1, true);
  w.settle();
  auto job = new_job();
  job.level = Level::kMemory;
  const auto id = add(w, one, job);
  CHECK(get(w, one, id).state == JobState::kQueued);
  one.peer->ask(w.now, 1000, call::WaitJob{id}, in(w, 60s));
  w.advance(1s);
  CHECK_FALSE(one.answers.contains(1000));
  one.peer->ask(w.now, 1001, call::FindJobs{{}}, in(w, 5s));
  w.settle();
  CHECK(std::get<FoundJobs>(*one.answers.at(1001)).jobs.size() == 1);
}

TEST_CASE("A call that is forgotten is not answered, and leaves nothing that waits") {
  PeerWorld w;
  auto& one = w.add(1, true);
  one.peer->add_consumer(w.now, {*TopicPattern::parse("*"), 1, {}});
  w.settle();
  const auto id = add(w, one);
  one.peer->ask(w.now, 1000, call::WaitJob{id}, in(w, 10s));
  w.settle();
  one.peer->forget_call(1000);
  w.finish(one, 0);
  w.advance(20s);
  CHECK_FALSE(one.answers.contains(1000));
}

TEST_CASE("A full disk refuses new jobs and takes them again when there is room") {
  PeerWorld w;
  auto& one = w.add(1, true);
  w.settle();
  one.peer->set_room(false);
  one.peer->ask(w.now, 1, call::AddJobs{false, {new_job()}}, in(w, 5s));
  w.settle();
  CHECK(one.answers.at(1).error().code == Code::kFull);
  one.peer->set_room(true);
  one.peer->ask(w.now, 2, call::AddJobs{false, {new_job()}}, in(w, 5s));
  w.settle();
  CHECK(one.answers.at(2));
}

TEST_CASE("When the store fails each call is answered: adds as unknown, with the id to repeat") {
  PeerWorld w;
  auto& one = w.add(1, true);
  w.settle();
  one.disk_stands_still = true;
  one.peer->ask(w.now, 1, call::AddJobs{false, {new_job()}}, in(w, 30s));
  w.settle();
  one.peer->ask(w.now, 2, call::WaitJob{JobId::from_halves(1, 1)}, in(w, 30s));
  one.peer->ask(w.now, 3, call::AddJobs{false, {new_job()}}, in(w, 30s));  // in the turn that never ends
  std::map<CallNumber, Code> codes;
  for (const auto& answer : one.peer->abandon({Code::kStore, "disk broke"})) {
    REQUIRE_FALSE(answer.answer);
    codes[answer.call] = answer.answer.error().code;
  }
  CHECK(codes == std::map<CallNumber, Code>{
                     {1, Code::kOutcomeUnknown}, {2, Code::kStore}, {3, Code::kOutcomeUnknown}});
}

// --- A node without a store.

TEST_CASE("A node without a store and without anybody to ask says so at once") {
  PeerWorld w;
  auto& alone = w.add(1, false);
  w.settle();
  alone.peer->ask(w.now, 1, call::AddJobs{false, {new_job()}}, in(w, 5s));
  w.settle();
  CHECK(alone.answers.at(1).error().code == Code::kNoStore);
}

TEST_CASE(
    "A node without a store passes adds, looks and waits on to its owner, payloads included") {
  PeerWorld w;
  auto& owner = w.add(1, true);
  auto& bare = w.add(2, false);
  owner.peer->add_consumer(w.now, {*TopicPattern::parse("*"), 1, {}});
  w.meet();
  auto job = new_job();
  job.payload = Bytes(700'000, 'x');
  const auto id = add(w, bare, job);
  REQUIRE(w.until([&] { return owner.started.size() == 1; }));
  CHECK(owner.started[0].job->payload == job.payload);
  CHECK(get(w, bare, id).state == JobState::kActive);
  bare.peer->ask(w.now, 1000, call::FindJobs{{.state = JobState::kActive}}, in(w, 5s));
  bare.peer->ask(w.now, 1001, call::WaitJob{id}, in(w, 60s));
  w.advance(1s);
  CHECK(std::get<FoundJobs>(*bare.answers.at(1000)).jobs.size() == 1);
  CHECK_FALSE(bare.answers.contains(1001));
  w.finish(owner, 0);
  w.advance(1s);
  REQUIRE(bare.answers.contains(1001));
  CHECK(std::get<JobInfo>(*bare.answers.at(1001)).state == JobState::kSucceeded);
}

TEST_CASE("A long wait through an owner costs a question a second, however long it is") {
  PeerWorld w;
  auto& owner = w.add(1, true);
  auto& bare = w.add(2, false);
  w.meet();
  const auto id = add(w, bare);
  bare.peer->ask(w.now, 1000, call::WaitJob{id}, kNever);
  w.advance(100s);
  const auto before = count(w, call::WaitJob::kKind);
  const auto replies = count(w, wire::Kind::kAnswer);
  w.advance(100s);
  CHECK(count(w, call::WaitJob::kKind) - before <= 101);
  CHECK(count(w, wire::Kind::kAnswer) - replies <= 10);
  owner.peer->add_consumer(w.now, {*TopicPattern::parse("*"), 1, {}});
  REQUIRE(w.until([&] { return owner.started.size() == 1; }));
  w.finish(owner, 0);
  CHECK(bare.answers.contains(1000));
}

namespace {

// Pieces of something large come from `from` for some time, two a second.
void send_pieces(PeerWorld& w, TestPeer& from, TestPeer& to, unsigned pieces) {
  const Bytes bytes(1000, 'x');
  for (std::uint64_t piece = 0; piece < pieces; ++piece) {
    Bytes message;
    encode(message, wire::BlobPiece{900, piece * bytes.size(), 100 * bytes.size(), bytes});
    w.frame(to, PeerWorld::framed(w.head(from, to), {message}), {}, wire::Lane::kData);
    w.advance(500ms);
  }
}

}  // namespace

TEST_CASE("An owner is not asked again while a large answer comes") {
  PeerWorld w;
  auto& owner = w.add(1, true);
  auto& bare = w.add(2, false);
  w.meet();
  const auto id = add(w, bare);
  w.loses = [](BytesView message) { return kind_of(message) == wire::Kind::kAnswer; };
  bare.peer->ask(w.now, 1000, call::GetJob{id}, in(w, 60s));
  w.settle();
  send_pieces(w, owner, bare, 20);
  CHECK(count(w, call::GetJob::kKind) == 1);
  w.advance(4s);
  CHECK(count(w, call::GetJob::kKind) > 1);
  w.loses = {};
  w.advance(2s);
  REQUIRE(bare.answers.contains(1000));
  CHECK(bare.answers.at(1000));
}

TEST_CASE("An owner that says that a job has not ended is asked on, whatever else comes from it") {
  PeerWorld w;
  auto& owner = w.add(1, true);
  auto& bare = w.add(2, false);
  w.meet();
  const auto id = add(w, bare);
  bare.peer->ask(w.now, 1000, call::WaitJob{id}, kNever);
  send_pieces(w, owner, bare, 42);  // it answers after 20 s
  CHECK(count(w, call::WaitJob::kKind) == 2);
}

TEST_CASE("An add whose answer is lost is repeated, and is one job") {
  PeerWorld w;
  auto& owner = w.add(1, true);
  auto& bare = w.add(2, false);
  w.meet();
  owner.disk_stands_still = true;  // stored, not told
  bare.peer->ask(w.now, 1000, call::AddJobs{false, {new_job()}}, in(w, 60s));
  w.advance(3500ms);
  CHECK(count(w, call::AddJobs::kKind) >= 3);
  owner.disk_stands_still = false;
  w.advance(2s);
  REQUIRE(bare.answers.contains(1000));
  REQUIRE(bare.answers.at(1000));
  owner.peer->ask(w.now, 1, call::FindJobs{{}}, in(w, 5s));
  w.settle();
  CHECK(std::get<FoundJobs>(*owner.answers.at(1)).jobs.size() == 1);
}

TEST_CASE(
    "An add that may be stored at one owner is not given to another; it ends as unknown, by id") {
  PeerWorld w;
  auto& first = w.add(1, true);
  auto& second = w.add(2, true);
  auto& bare = w.add(3, false);
  w.meet();
  first.disk_stands_still = true;
  bare.peer->ask(w.now, 1000, call::AddJobs{false, {new_job()}}, in(w, 60s));
  w.advance(100ms);
  first.cut = true;  // it is taken for dead soon
  w.advance(62s);
  REQUIRE(bare.answers.contains(1000));
  REQUIRE_FALSE(bare.answers.at(1000));
  CHECK(bare.answers.at(1000).error().code == Code::kOutcomeUnknown);
  second.peer->ask(w.now, 1, call::FindJobs{{}}, in(w, 5s));
  w.settle();
  CHECK(std::get<FoundJobs>(*second.answers.at(1)).jobs.empty());
}

TEST_CASE("A call that no owner was met for ends at its deadline, as unreachable") {
  PeerWorld w;
  w.add(1, false);
  auto& bare = w.add(2, false, "c:9");
  w.meet();
  bare.peer->ask(w.now, 1, call::GetJob{JobId::from_halves(1, 1)}, in(w, 3s));
  bare.peer->ask(w.now, 2, call::AddJobs{false, {new_job()}}, in(w, 3s));
  w.advance(2900ms);
  CHECK(bare.answers.empty());
  w.advance(200ms);
  CHECK(bare.answers.at(1).error().code == Code::kUnreachable);
  CHECK(bare.answers.at(2).error().code == Code::kUnreachable);
}

TEST_CASE("An answer to an earlier life of a node is no answer to a call of its next one") {
  PeerWorld w;
  auto& owner = w.add(1, true);
  auto& bare = w.add(2, false);
  w.meet();
  owner.disk_stands_still = true;
  bare.peer->ask(w.now, 1, call::AddJobs{false, {new_job()}}, in(w, 60s));
  w.advance(100ms);
  PeerConfig config = bare.peer->config();
  config.incarnation += 10;
  bare.peer = std::make_unique<Peer>(config, bare.events);
  REQUIRE(bare.peer->open(w.now, nullptr));
  bare.reached.clear();
  w.advance(500ms);
  bare.cut = true;  // its own calls do not get through
  bare.peer->ask(w.now, 2, call::AddJobs{false, {new_job()}}, in(w, 60s));
  w.settle();
  bare.cut = false;
  w.seen.clear();
  owner.disk_stands_still = false;
  w.advance(200ms);
  for (const auto& [to, message] : w.seen) {
    const bool reply = to == bare.id() && kind_of(message) == wire::Kind::kAnswer;
    CHECK_FALSE(reply);
  }
  CHECK_FALSE(bare.answers.contains(2));
}

TEST_CASE("After a worker without a store restarts, nobody keeps telling it what they hold of it") {
  PeerWorld w;
  w.add(1, true);
  auto& worker = w.add(2, false);
  worker.peer->add_consumer(w.now, {*TopicPattern::parse("*"), 1, {}});
  w.meet();
  PeerConfig config = worker.peer->config();
  config.incarnation += 10;
  worker.peer = std::make_unique<Peer>(config, worker.events);
  REQUIRE(worker.peer->open(w.now, nullptr));
  worker.reached.clear();
  w.advance(5s);
  w.seen.clear();
  w.advance(10s);
  CHECK(count(w, wire::Kind::kJobClaims) == 0);
}

TEST_CASE("Events that a farewell has overtaken are taken, until their publisher is forgotten") {
  PeerWorld w;
  auto& subscriber = w.add(1, true);
  const bool restarts = GENERATE(false, true);
  auto& publisher = w.add(2, restarts);
  w.meet();
  Bytes events;
  wire::Writer(events).array(1).u64(number(wire::Kind::kEventFrame));
  const auto frame = PeerWorld::framed(w.head(publisher, subscriber), {events});
  publisher.peer->leave(w.now);
  w.settle();
  REQUIRE(subscriber.peer->live_members() == 1);
  if (restarts) {
    REQUIRE(w.restart(publisher));
    REQUIRE(w.until([&] { return subscriber.peer->live_members() == 2; }));
  }
  w.frame(subscriber, frame, {}, wire::Lane::kData);
  CHECK(subscriber.events.received == 1);
  if (restarts) return;
  w.advance(30s);
  CHECK(subscriber.events.forgotten.empty());
  REQUIRE(w.until([&] { return !subscriber.events.forgotten.empty(); }));
  w.frame(subscriber, frame, {}, wire::Lane::kData);
  CHECK(subscriber.events.received == 1);
}

}  // namespace headrace
