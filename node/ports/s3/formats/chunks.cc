#include "node/ports/s3/formats/chunks.h"

#include <algorithm>
#include <utility>

#include "base/s3_limits.h"

namespace coterie::s3 {
namespace {

std::unexpected<Failure> malformed_chunks() {
  return refusal(Fault::incomplete_body, "the body is not valid aws-chunked, or ends too early");
}

std::string_view without_line_end(std::string_view line) {
  while (line.ends_with('\n') || line.ends_with('\r')) line.remove_suffix(1);
  return line;
}

}  // namespace

ChunkDecoder::ChunkDecoder(std::optional<ChunkSigner> signer)
    : signer_(std::move(signer)), hasher_(signer_ ? Algorithm::sha256 : Algorithm::none) {}

Outcome<void> ChunkDecoder::feed(BytesView input, Bytes& out) {
  while (!input.empty()) {
    if (next_ == Next::data) {
      const BytesView data = input.substr(0, left_);
      hasher_.add(data);
      out += data;
      input.remove_prefix(data.size());
      left_ -= data.size();
      if (left_ == 0) next_ = Next::line_end;
      continue;
    }
    const std::size_t size = std::min(input.find('\n'), input.size() - 1) + 1;
    if (line_.size() + size > limits::s3_chunk_line_bytes) return malformed_chunks();
    line_ += input.substr(0, size);
    input.remove_prefix(size);
    if (next_ == Next::trailer || !line_.ends_with('\n')) continue;
    if (auto fine = take_line(without_line_end(line_)); !fine) return fine;
    line_.clear();
  }
  return {};
}

Outcome<void> ChunkDecoder::take_line(std::string_view line) {
  if (next_ == Next::line_end) {
    next_ = Next::size;
    return line.empty() ? check_chunk() : malformed_chunks();
  }
  const auto [digits, extension] = cut_at(line, ';');
  const auto size = whole_number(digits, 16);
  if (!size) return malformed_chunks();
  signature_ = cut_at(extension, '=').second;
  left_ = *size;
  next_ = left_ == 0 ? Next::trailer : Next::data;
  return left_ == 0 ? check_chunk() : Outcome<void>();
}

Outcome<void> ChunkDecoder::check_chunk() {
  if (!signer_ || signer_->accepts("PAYLOAD", hasher_.finish(), signature_)) return {};
  return refusal(Fault::signature_mismatch, "the signature of a chunk is wrong");
}

Outcome<Pairs> ChunkDecoder::finish() {
  if (next_ != Next::trailer) return malformed_chunks();
  Pairs trailers;
  std::string_view signature;
  for (const std::string_view line : pieces_of(line_, '\n')) {
    const auto [name, value] = cut_at(without_line_end(line), ':');
    if (lower_case(name) == "x-amz-trailer-signature") {
      signature = trimmed(value);
    } else if (!name.empty()) {
      trailers.emplace_back(lower_case(name), trimmed(value));
      hasher_.add(trailers.back().first + ':' + trailers.back().second + '\n');
    }
  }
  if (signer_ && !trailers.empty() && !signer_->accepts("TRAILER", hasher_.finish(), signature)) {
    return refusal(Fault::signature_mismatch, "the signature of the trailers is wrong");
  }
  return trailers;
}

}  // namespace coterie::s3
