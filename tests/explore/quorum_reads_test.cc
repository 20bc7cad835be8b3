// A quorum read of two registers, `data` and `flag`, which are each written once. The owners accept
// the writes and answer the questions at any time.

#include <doctest/doctest.h>

#include <array>
#include <bit>
#include <string>
#include <vector>

#include "base/codec.h"
#include "node/registers/quorum_read.h"
#include "redis_formats/record_roles.h"
#include "storage/records/record.h"
#include "tests/explore/explorer.h"
#include "tests/scale.h"

namespace coterie::explore::quorum_reads {

using registers::LogMark;
using registers::QuorumRead;

constexpr std::array<BytesView, 2> names = {"data", "flag"};
constexpr ConfigurationNumber configuration{1};

struct Step {
  enum class Kind : std::uint8_t { accept, hear, restart, begin, vote };
  Kind kind = Kind::accept;
  std::size_t owner = 0;
  std::size_t subject = 0;
};

static std::string describe(const Step& step) {
  const std::string who = "owner " + std::to_string(step.owner);
  const std::array texts = {who + " accepts " + Bytes(names.at(step.subject)),
                            "the reader hears the position of " + who, who + " restarts",
                            std::string("the quorum read begins"),
                            who + " votes on " + Bytes(names.at(step.subject))};
  return texts.at(std::to_underlying(step.kind));
}

class World {
 public:
  /// `asked` has the owners that are asked about each register.
  explicit World(std::array<transition::Places, 2> asked) : unanswered_(asked) {}

  [[nodiscard]] std::vector<Step> actions() const {
    using enum Step::Kind;
    std::vector<Step> out;
    if (quorum_read_.state() != QuorumRead::State::open) return out;
    if (!has_begun()) out.push_back({begin});
    for (std::size_t owner = 0; owner < owners_.size(); ++owner) {
      if (!has_begun()) out.push_back({hear, owner});
      if (owner == 0 && owners_[0].log.run == RunId{1}) out.push_back({restart, owner});
      for (std::size_t subject = 0; subject < names.size(); ++subject) {
        if ((accepted_.at(subject) >> owner & 1) == 0) out.push_back({accept, owner, subject});
        if (has_begun() && (unanswered_.at(subject) >> owner & 1) != 0) {
          out.push_back({vote, owner, subject});
        }
      }
    }
    return out;
  }

  void perform(const Step& step) {
    Owner& owner = owners_.at(step.owner);
    if (step.kind == Step::Kind::accept) {
      accepted_.at(step.subject) |= 1U << step.owner;
      owner.changed.at(step.subject) = ++owner.log.position;
    }
    if (step.kind == Step::Kind::hear) owner.heard = owner.log;
    // The positions of a new run say nothing about those of the old one.
    if (step.kind == Step::Kind::restart) owner = {.log = {RunId{2}}, .heard = owner.heard};
    if (step.kind == Step::Kind::begin) begin_quorum_read();
    if (step.kind == Step::Kind::vote) give_vote(step.subject, step.owner);
    if (has_begun() || step.kind == Step::Kind::begin) moments_ |= 1U << chosen();
  }

  [[nodiscard]] Bytes fingerprint() const {
    Bytes out;
    ByteWriter writer(out);
    for (const Owner& owner : owners_) {
      for (const std::uint64_t number :
           {owner.log.run.value, owner.heard.run.value, owner.heard.position, owner.changed[0],
            owner.changed[1]}) {
        writer.varint(number);
      }
    }
    for (std::size_t subject = 0; subject < names.size(); ++subject) {
      writer.varint(accepted_.at(subject));
      writer.varint(unanswered_.at(subject));
      writer.varint(new_votes_.at(subject));
      writer.varint(has_begun() ? quorum_read_.subject(subject).asked : 0);
    }
    writer.varint(moments_);
    writer.u8(std::to_underlying(quorum_read_.state()));
    return out;
  }

  [[nodiscard]] std::string violation() const {
    if (quorum_read_.state() != QuorumRead::State::confirmed) return "";
    ++confirmed;
    const registers::Function revisions{
        .name = "revisions", .run = [](registers::Draft& draft, BytesView) -> Result<Bytes> {
          return Bytes(1,
                       static_cast<char>(draft.revision() + 2 * draft.other(names[1]).revision()));
        }};
    const registers::Queued call{.call = {.function = &revisions, .only_reads = true}};
    unsigned seen = 0;
    QuorumRead(quorum_read_)
        .run(redis::record_roles, {&call, 1}, {}, [&seen](auto, const auto& answer) {
          seen = static_cast<unsigned char>(answer.value().result->front());
        });
    return (moments_ >> seen & 1) != 0 ? "" : "the quorum read shows a state that never was";
  }

  static inline std::size_t confirmed = 0;

 private:
  struct Owner {
    LogMark log = {RunId{1}};
    LogMark heard = {};
    std::array<std::uint64_t, 2> changed = {};
  };

  [[nodiscard]] bool has_begun() const { return moments_ != 0; }
  /// Returns a bit for each register whose write a majority has accepted.
  [[nodiscard]] unsigned chosen() const {
    return (std::popcount(accepted_[0]) >= 2 ? 1U : 0U) |
           (std::popcount(accepted_[1]) >= 2 ? 2U : 0U);
  }
  void begin_quorum_read() {
    std::vector<QuorumRead::Subject> subjects;
    for (std::size_t subject = 0; subject < names.size(); ++subject) {
      subjects.push_back({Bytes(names.at(subject)), Bytes(names.at(subject)), configuration,
                          transition::PlaceQuorum::of_register({.old_owners = 0b111}),
                          unanswered_.at(subject)});
    }
    quorum_read_ = QuorumRead(std::move(subjects), {}, {});
  }
  void give_vote(std::size_t subject, std::size_t place) {
    const Owner& owner = owners_.at(place);
    const transition::Places bit = 1U << place;
    const Register written{.accepted = {configuration, 1, RunId{1}}, .revision = 1};
    const Bytes record =
        (accepted_.at(subject) & bit) != 0 ? encode_register(names.at(subject), written) : "";
    unanswered_.at(subject) &= ~bit;
    new_votes_.at(subject) |= accepted_.at(subject) & bit;
    quorum_read_.on_vote(subject, place,
                         {.digest = record.empty() ? 0 : digest_of_encoded(record),
                          .record = record,
                          .changed = {owner.log.run, owner.changed.at(subject)},
                          .heard = owner.heard});
  }

  std::array<Owner, 3> owners_;
  std::array<transition::Places, 2> accepted_ = {};
  std::array<transition::Places, 2> unanswered_;
  std::array<transition::Places, 2> new_votes_ = {};
  unsigned moments_ = 0;  // a bit for each value of chosen() since the quorum read began
  QuorumRead quorum_read_;
};

TEST_CASE("a quorum read shows two registers as they were at one moment") {
  using Asked = std::array<transition::Places, 2>;
  std::vector<Asked> scopes = {{0b011, 0b101}};
  if (!test::is_small()) scopes.push_back({0b011, 0b011});
  // This scope has ten times the states of the others.
  if (test::scale() == "long") scopes.push_back({0b111, 0b111});
  for (const Asked asked : scopes) {
    World::confirmed = 0;
    const Explored explored = Explorer(World(asked)).run();
    MESSAGE(explored.states << " states, " << explored.seconds << " s");
    REQUIRE(explored.violation == "");
    CHECK(World::confirmed > 0);
  }
}

}  // namespace coterie::explore::quorum_reads
