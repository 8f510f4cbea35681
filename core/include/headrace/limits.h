// The main limits of Headrace, with their reasons. Some other bounds are local to the code that
// enforces them. docs/reference/limits.md lists the limits that users meet.
#pragma once

#include <cstddef>
#include <cstdint>

namespace headrace::limits {

// Topics: deep enough for any naming scheme, short enough to be a key.
inline constexpr std::size_t kTopicWords = 128;
inline constexpr std::size_t kTopicWordBytes = 255;
inline constexpr std::size_t kTopicBytes = 1024;

// Names of nodes, clusters, queues and tags: shown in one line, carried in gossip.
inline constexpr std::size_t kNameBytes = 128;
inline constexpr std::size_t kTagsBytes = 512;
inline constexpr std::size_t kTags = 64;
inline constexpr std::size_t kEndpointBytes = 256;

// Values: a decoder's stack and memory stay bounded whatever arrives.
inline constexpr std::size_t kValueDepth = 32;
inline constexpr std::size_t kValueElements = 1'000'000;    // in one array, map or ParamSet
inline constexpr std::size_t kParamsBytes = 1 << 20;        // an encoded ParamSet; bulk belongs into the payload
inline constexpr std::size_t kParamNameBytes = 255;

// Payloads.
inline constexpr std::size_t kJobPayloadBytes = 16 << 20;
inline constexpr std::size_t kEventPayloadBytes = 64 << 20;
inline constexpr std::size_t kChunkBytes = 256 << 10;       // larger payloads travel in chunks, so that a lane stays shared

// Frames: a batch closes here; small enough to cross the kernel in one piece, large enough to amortise it.
inline constexpr std::size_t kBatchBytes = 64 << 10;
// The largest frame taken: one chunk, its parameters and its head, with room to spare.
inline constexpr std::size_t kFrameBytes = 2 << 20;
inline constexpr std::size_t kMessagesPerFrame = 65'536;

// Results and errors of jobs, kept in history.
inline constexpr std::size_t kResultBytes = kJobPayloadBytes + 1024;  // encoded: bytes of that size, and what holds them
inline constexpr std::size_t kResultInRow = 1 << 20;        // larger ones lie and travel apart, and are in no list
inline constexpr std::size_t kUnstoredResults = 256 << 20;  // of level memory, together: some of the largest
inline constexpr std::size_t kErrorBytes = 2'000;
inline constexpr std::size_t kErrorsKept = 20;              // the newest attempts of one job

// Jobs.
inline constexpr unsigned kDeliveries = 20;                 // ends without a word of one job, at consumers of release 0.1
inline constexpr unsigned kAttempts = 1'000;                // the most that max_attempts may ask for
inline constexpr std::size_t kAddMany = 100'000;            // jobs in one add_many
inline constexpr std::size_t kFindLimit = 10'000;           // rows in one answer of find
inline constexpr unsigned kHighWaterMark = 4'096;           // of a job window
inline constexpr unsigned kParallel = 1'024;                // slots of one consumer
inline constexpr std::size_t kJobKeyBytes = 255;            // an ordering key, a unique key, a title
inline constexpr std::size_t kJobTags = 16;                 // of kNameBytes each
inline constexpr std::size_t kUniqueBytes = 256 << 20;      // of the unique keys that one owner holds: a million short ones
inline constexpr std::size_t kKeptBytes = 64 << 10;         // what a handler keeps for the next attempt: it travels whole
inline constexpr std::size_t kLogLines = 100;               // the newest of a job; they travel whole, too
inline constexpr std::size_t kLogLineBytes = 500;
inline constexpr std::size_t kOutputJobs = 10'000;          // that a handler adds with its completion
inline constexpr std::size_t kOutputBytes = 16 << 20;       // these, together
inline constexpr std::size_t kListedParams = 16 << 10;      // larger ones are in no list of jobs
inline constexpr std::size_t kToldParams = 4 << 10;         // nor in notifications: these stay in memory while their job runs
inline constexpr std::size_t kFilterStates = 64;            // named in one filter, however often
inline constexpr std::size_t kChangedJobs = 1'000;          // in one call; more take several

// Queues. One that has jobs has a window with each consumer.
inline constexpr std::size_t kQueues = 256;
inline constexpr std::size_t kQueueNameBytes = 64;          // leaves a window's name room for the id of its store
inline constexpr std::size_t kQueuePatterns = 64;           // of one queue
inline constexpr std::size_t kQueueTopics = 1'000;          // of one queue, with figures of their own: up to 5 kB each
inline constexpr std::size_t kParcelJobs = 4'096;           // that go to another owner at a time: some 10 ms of its loop
inline constexpr std::size_t kIdsInQuestion = 1'024;        // that an owner looks up for another at a time: some 10 ms of reading
inline constexpr std::size_t kParcelBytes = 1 << 20;        // of these, unless it is one

// Inside a node.
inline constexpr std::size_t kMembers = 20'000;
inline constexpr std::size_t kRegistrations = 200'000;      // of one node
inline constexpr std::size_t kConsumers = 1'024;            // of one node
inline constexpr std::size_t kStandIns = 64;                // threads beside those for event callbacks: one for each that takes long
inline constexpr unsigned kWaitingHandlers = 1'024;         // of one consumer, that wait for other jobs: each keeps a thread
inline constexpr std::size_t kClients = 1'024;              // that a node answers at a time
inline constexpr std::size_t kUnstoredJobs = 1'000'000;     // of level memory, unfinished: some 500 MB with their heads
inline constexpr std::size_t kUnstoredBytes = 512 << 20;    // their payloads and parameters
inline constexpr std::size_t kPendingCalls = 65'536;        // accepted from callers and not yet answered
inline constexpr std::size_t kReplyBytes = 17 << 20;        // one answer: the largest result, and what else is told of its job

// The parameters and payloads of those; a caller waits for room.
inline constexpr std::size_t kPendingCallBytes = 256 << 20;
inline constexpr std::size_t kPartsBytes = 512 << 20;       // of adds that come to their owner in parts, until they are whole
inline constexpr std::size_t kBlobs = 8;                    // large payloads of one sender that wait for the message that names them
// What may wait for a lane that is full, of one node and of all together: a 16 MiB payload and what goes with it.
inline constexpr std::size_t kLinkBytes = 64 << 20;
inline constexpr std::size_t kLinksBytes = 128 << 20;
// One batch: half a write buffer of the store, some milliseconds of disk. What is larger goes in several.
inline constexpr std::size_t kCommitBytes = 4 << 20;
// Batches that wait are joined into one write up to this: the slower the disk, the more a sync carries.
inline constexpr std::size_t kJoinedBytes = 32 << 20;
// Of others' adds, and as much of results, that wait for the disk; further ones wait with their senders.
inline constexpr std::size_t kUnwrittenBytes = 128 << 20;
inline constexpr std::size_t kReadBytes = 8 << 20;          // of jobs, after which one read of the store ends
inline constexpr std::size_t kWindowBytes = 24 << 20;       // of jobs on their way to one consumer, and one more; as much may wait there
inline constexpr std::size_t kLeavingBytes = 64 << 20;      // of dispatched jobs that are being read or wait for their commit, and one more

// Sockets. A DEALER costs two descriptors here and one at the peer.
// Open at a time; the least recently used makes room. Of control fewer are kept once they are silent: whom one talks to
// at rest changes with each probe. Evicting what is busy instead makes each message a dial.
inline constexpr std::size_t kDealers = 1'024;              // of each lane
inline constexpr std::size_t kControlKept = 256;
inline constexpr std::size_t kDescriptorReserve = 24;       // left to others: files of the store, those who dial in
inline constexpr int kControlFrames = 1'000;                // queued on a control connection, each way
inline constexpr int kDataFrames = 64;                      // queued on a data connection, each way: 4 MiB of full batches
inline constexpr std::size_t kTurnFrames = 1'000;           // taken from a lane before the loop sees to its timers
inline constexpr std::size_t kTurnBytes = 2 << 20;          // likewise: some milliseconds' worth of small messages

// Membership.
inline constexpr std::size_t kGossipBytes = 16 << 10;       // updates in one message: large batches stop gossip storms
inline constexpr std::size_t kUpdatesPerMessage = 4'096;    // taken from one message; far above what fits the budget
inline constexpr std::size_t kSyncEntries = 1'024;          // in one chunk of a view, some 32 kB
inline constexpr std::size_t kAdvertBytes = 16 << 20;       // of one node: kRegistrations of 80 bytes
inline constexpr std::size_t kAdvertChunkBytes = 64 << 10;  // small: adverts share the control lane
inline constexpr std::size_t kAdvertsBytes = 256 << 20;     // of all other members together; those of the dead make room
inline constexpr std::size_t kAdvertEdits = 256;            // in one message, and kept of one advert
inline constexpr std::size_t kAdvertEditWork = 64 << 20;    // bytes copied to follow them: some 10 ms
inline constexpr std::uint64_t kAdvertVersions = 1ULL << 40;  // of one incarnation; an honest node never gets there
inline constexpr std::size_t kSeeds = 1'024;                // seeds and remembered peers dialled at a start
inline constexpr std::size_t kRelayedPings = 1'024;         // pings under way on behalf of others
inline constexpr std::uint64_t kIncarnations = INT64_MAX;   // of one identity; an honest node counts milliseconds
inline constexpr std::uint64_t kRefutations = 1ULL << 40;   // of one incarnation; an honest node never gets there

// Windows (core/flow).
inline constexpr std::uint64_t kWindowCount = 1ULL << 62;   // cumulative numbers: sums of two never overflow
inline constexpr std::size_t kHeldItems = 2 * kHighWaterMark;  // held or unacknowledged of one sender: the window's own bound
inline constexpr std::size_t kClaims = 32'768;  // of earlier lives, a message: within a frame whatever the numbers
inline constexpr std::size_t kWindowSenders = kMembers;     // that one consumer accounts for; further ones are not heard
inline constexpr std::uint64_t kWindowWeight = 100;         // of a sender in the split of a window
inline constexpr std::uint64_t kLaneWindowBytes = 4 << 20;  // of an event lane: some milliseconds of a fast link
inline constexpr std::uint64_t kLaneWindowsBytes = 2 * kLaneWindowBytes;  // of all lanes in use: none gets less than a chunk

// Events.
inline constexpr std::size_t kRouteCacheBytes = 8 << 20;    // answers of the topic tree, kept by topic
inline constexpr std::size_t kConditionBytes = 8 << 20;     // selectors of all members, as text: their programs are larger
inline constexpr std::size_t kConditionsPerNode = 32;       // evaluated for one event and destination: less than a frame costs
inline constexpr std::size_t kEventGroups = 1'024;          // that one event goes to
inline constexpr std::size_t kOpenRequests = 16'384;         // of one node, not yet answered
inline constexpr std::size_t kAnswersBytes = 256 << 20;     // kept for one request: four of the largest
inline constexpr std::size_t kRetainedTopics = 16'384;       // of which one node keeps the last event
inline constexpr std::size_t kRetainedBytes = 256 << 20;    // these events together: four of the largest
inline constexpr std::size_t kLatestSeen = 65'536;          // topics that a young registration remembers: some 2 MB
inline constexpr std::size_t kEvaluatorParamsBytes = 3'000;  // encoded; as hex digits they share kSelectorBytes with `where`
inline constexpr std::size_t kVerdicts = 256;               // of a publisher's evaluators on one event, which carries 8 bytes for each
inline constexpr std::size_t kExtrasBytes = 64 << 10;       // of an event, beside parameters and payload
inline constexpr std::size_t kHeaders = 64;                 // of an event
inline constexpr std::size_t kHeadersBytes = 16 << 10;      // of one event, encoded: leaves most of the extras to groups
inline constexpr std::size_t kEventQueueBytes = 64 << 20;   // waiting for sockets, to all nodes: 16 full windows
inline constexpr std::size_t kPiecesUnderWay = 4;           // to a node: what a small event waits behind; a round trip's worth
inline constexpr std::size_t kPayloadsAtOnce = 4;           // that go to a node in pieces by turns, so that it holds no more halves
// Taken over from publishers, and not yet sent, where payloads go in pieces: of one node, two of the largest and what
// follows them; of all.
inline constexpr std::size_t kLaneBacklogBytes = 132 << 20;
inline constexpr std::size_t kEventBacklogBytes = 264 << 20;
inline constexpr std::size_t kAssembledBytes = 512 << 20;   // payloads of which pieces are missing, of all senders
inline constexpr std::size_t kRegistrationQueueBytes = 8 << 20;  // waiting for one registration's callbacks: two windows
inline constexpr std::size_t kGoneTold = 1'024;             // topics that one sender was told are gone; then told anew

// Durable events.
inline constexpr std::size_t kDurablePayloadBytes = kJobPayloadBytes;  // each destination has a copy, which is written whole
inline constexpr std::size_t kDurableRowBytes = kDurablePayloadBytes + 2 * kParamsBytes;  // or a job, with its errors and notes
inline constexpr std::size_t kDurableNameBytes = 64;
inline constexpr std::size_t kDurableRegistrations = 4'096;  // of a cluster: every node with a store has a stream to each
inline constexpr unsigned kDurableCrashes = 5;               // of a program in its callback for one event
inline constexpr std::size_t kTransactionItems = 100'000;    // events and jobs
inline constexpr std::size_t kTransactionBytes = 32 << 20;   // these together: they travel as one
inline constexpr std::size_t kFannedOutBytes = 512 << 20;    // of one commit, with a copy for each destination
inline constexpr std::size_t kRecentIdRuns = 500'000;        // ids that callers chose, which are remembered: some 60 MB
inline constexpr std::size_t kStreams = 1'000'000;           // to one node
inline constexpr std::size_t kStreamWindowBytes = 2 << 20;   // under way in one: what comes during some syncs
inline constexpr std::size_t kStreamMemory = 1'000;          // starts of its sender, and gaps: an ack may list them
inline constexpr std::size_t kStreamRetries = 10'000;        // ids of DEAD rows that came again

// Selectors: whoever registers has them evaluated at every publisher, so each costs little.
inline constexpr std::size_t kSelectorBytes = 8'192;        // as written, and in the canonical form
inline constexpr std::size_t kSelectorDepth = 64;           // of parentheses, signs and NOTs: bounds the stack
inline constexpr std::size_t kSelectorNodes = 1'024;        // operands and operators: some 10 ns each
inline constexpr std::size_t kSelectorNames = 64;           // different parameters and fields
inline constexpr std::size_t kSelectorInList = 512;         // texts of one IN
inline constexpr std::size_t kSelectorLikeSteps = 256;      // characters of one pattern: each may cost a pass over the text

// Registrations that a daemon keeps, each with an action.
inline constexpr std::size_t kKeptRegistrations = 256;      // each has a thread of its own, so that a slow one holds up no other
inline constexpr std::size_t kActionSettings = 64;          // of one of them
inline constexpr std::size_t kActionSettingBytes = 32 << 10;  // all of these: a list of all registrations fits an answer
inline constexpr std::size_t kActionQueueBytes = 8 << 20;   // events that wait for one action; one always fits

// Shared records: every node with a store keeps all of them, in memory too. A node makes up to these; it takes twice as
// many from others, since two halves of a cluster may each fill theirs while they are apart.
inline constexpr std::size_t kSettingNameBytes = 255;
inline constexpr std::size_t kSettingBytes = 64 << 10;      // a value; bulk belongs elsewhere
inline constexpr std::size_t kSettings = 20'000;            // removed ones included, until all have heard of it
inline constexpr std::size_t kSettingsBytes = 16 << 20;     // their names and values
inline constexpr std::size_t kSettingsShare = 2;            // one node's part of both: half, so that others have room
inline constexpr std::size_t kSettingBatchBytes = 32 << 10; // records in one message, or one larger record
inline constexpr std::size_t kSettingEntries = 4'096;       // names in one message
inline constexpr std::size_t kSettingChangeIds = 8;         // of a record's newest changes: a repeat of one is known by it
inline constexpr std::uint64_t kSettingCounter = 1ULL << 62;
inline constexpr std::uint64_t kSettingStride = 1ULL << 32; // how far others may lead a counter in ten seconds: 300 years to its end

// Schedules. Each is a shared record, so kSettings bounds their number, and kSettingBytes the size of one.
inline constexpr std::size_t kScheduleNameBytes = 100;      // leaves room in a job's tag
inline constexpr std::size_t kScheduleWhens = 64;           // of one schedule: each is asked for each next time
inline constexpr std::size_t kWhenBytes = 1'024;            // one of them: a cron line that lists all it can
inline constexpr std::size_t kCatchUp = 1'000;              // times that fire after one pause: a queue is not flooded
inline constexpr std::size_t kCountedMisses = 10'000;       // of one pause, which are counted one by one
inline constexpr std::size_t kStoodIn = 100;                // times that a home is told were fired for it: the first ones
inline constexpr std::size_t kEndedSchedules = 1'000;       // that are remembered, so that no old file brings them back unseen

// Clients.
inline constexpr std::size_t kClientCalls = 16'384;         // of one client, not yet answered: an eighth of a second's adds
inline constexpr std::size_t kClientCallBytes = 64 << 20;   // payloads of these; one payload always fits
inline constexpr std::size_t kClientSubscriptions = 4'096;  // of one client
inline constexpr std::size_t kClientEventBytes = 16 << 20;  // of one subscription, waiting to be taken

}  // namespace headrace::limits
