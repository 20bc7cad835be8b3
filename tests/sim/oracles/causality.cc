#include "tests/sim/oracles/causality.h"

namespace coterie::sim {

void WriteSet::add(const WriteSet& other) {
  for (std::size_t i = 0; i < words_.size(); ++i) words_[i] |= other.words_[i];
}

Causality::Causality(const History& history, const KeyHistory& key)
    : places_(history.operations.size()) {
  for (const auto index : key.operations) {
    if (history.operations[index].kind == OperationKind::get) continue;
    places_[index] = writes_.size();
    writes_.push_back(index);
  }
  // A write can only have seen writes that began earlier, because its client needed their context
  // first. Those are in `pasts_` already.
  for (const auto index : writes_) {
    const auto& operation = history.operations[index];
    pasts_.push_back(operation.context_of ? seen_by(history, *operation.context_of) : none());
  }
}

/// Returns the writes that the context in this operation's reply covers.
WriteSet Causality::seen_by(const History& history, OperationIndex index) const {
  const auto& operation = history.operations[index];
  if (operation.kind != OperationKind::get) {
    WriteSet seen = past(index);
    if (operation.covers_itself) seen.add(place(index));
    return seen;
  }
  WriteSet seen = none();
  for (const auto value : operation.values) {
    seen.add(place(value));
    seen.add(past(value));
  }
  return seen;
}

}  // namespace coterie::sim
