#include "node/ports/s3/formats/body.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/text/base64.h"

namespace coterie::s3 {
namespace {

std::unexpected<Failure> malformed_chunks() {
  return refusal(Fault::incomplete_body, "the body is not valid aws-chunked, or ends too early");
}

std::string_view without_line_end(std::string_view line) {
  while (line.ends_with('\n') || line.ends_with('\r')) line.remove_suffix(1);
  return line;
}

Outcome<void> read_checksum_terms(const Request& request, BodyTerms& terms) {
  constexpr std::string_view prefix = "x-amz-checksum-";
  const auto choose = [&](std::string_view header) -> Outcome<void> {
    const auto named = algorithm_named(header.substr(std::min(prefix.size(), header.size())));
    if (!named) return refusal(Fault::not_implemented, std::string(header) + " is not supported");
    if (std::exchange(terms.algorithm, *named) == Algorithm::none) return {};
    return refusal(Fault::invalid_request, "a request may have only one checksum");
  };
  for (const auto& [name, value] : request.headers) {
    if (!name.starts_with(prefix) || name.ends_with("-algorithm") || name.ends_with("-type") ||
        name.ends_with("-mode")) {
      continue;
    }
    if (auto fine = choose(name); !fine) return fine;
    terms.checksum = value;
  }
  terms.trailer = lower_case(request.header("x-amz-trailer"));
  // The SDK for JavaScript sends the checksum MD5 as Content-MD5, in a trailer or in a header.
  if (terms.trailer == "content-md5") return choose(header_of(Algorithm::md5));
  if (!terms.trailer.empty()) return choose(terms.trailer);
  if (terms.checksum) return {};
  const bool is_md5 = !terms.md5.empty() && request.header("x-amz-sdk-checksum-algorithm") == "MD5";
  const auto named = algorithm_named(request.header("x-amz-checksum-algorithm"));
  terms.algorithm = named.value_or(is_md5 ? Algorithm::md5 : Algorithm::none);
  return {};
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

Outcome<BodyTerms> terms_of(const Request& request, std::optional<ChunkSigner> signer) {
  BodyTerms terms{.bytes = request.is_chunked ? std::nullopt : request.body_bytes};
  if (const auto* md5 = find_value(request.headers, "content-md5")) {
    terms.md5 = from_base64(*md5).value_or("");
    if (terms.md5.size() != 16) return refusal(Fault::invalid_digest);
  }
  const std::string_view payload = request.header("x-amz-content-sha256");
  const auto* decoded = find_value(request.headers, "x-amz-decoded-content-length");
  const bool is_signed = payload == "STREAMING-AWS4-HMAC-SHA256-PAYLOAD" ||
                         payload == "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER";
  terms.has_chunks = is_signed || payload == "STREAMING-UNSIGNED-PAYLOAD-TRAILER";
  if (is_signed) terms.signer = std::move(signer);
  if (payload.empty() || payload == "UNSIGNED-PAYLOAD") {
    terms.has_chunks = request.header("content-encoding").contains("aws-chunked") &&
                       (decoded != nullptr || request.has_header("x-amz-trailer"));
  } else if (!terms.has_chunks) {
    terms.sha256 = bytes_of_hex(payload).value_or("");
    if (terms.sha256.size() != 32) {
      return refusal(Fault::invalid_argument, "x-amz-content-sha256 has an unknown value");
    }
  }
  if (terms.has_chunks) {
    terms.bytes = decoded == nullptr ? std::nullopt : whole_number(*decoded);
    if (decoded != nullptr && !terms.bytes) {
      return refusal(Fault::invalid_argument, "x-amz-decoded-content-length is not a number");
    }
  }
  if (auto fine = read_checksum_terms(request, terms); !fine) return std::unexpected(fine.error());
  return terms;
}

Outcome<void> check_size(std::uint64_t bytes, const BodyTerms& terms) {
  if (bytes <= terms.most_bytes) return {};
  if (terms.most_bytes == limits::s3_upload_bytes) return refusal(Fault::entity_too_large);
  return refusal(Fault::entity_too_large,
                 "this request may have " + std::to_string(terms.most_bytes) + " bytes");
}

BodyChecker::BodyChecker(BodyTerms terms)
    : terms_(std::move(terms)),
      chunks_(std::move(terms_.signer)),
      sha256_(terms_.sha256.empty() ? Algorithm::none : Algorithm::sha256),
      checksum_(terms_.algorithm) {}

void BodyChecker::cut_at_terminator(Bytes& piece) {
  if (is_terminated_) return piece.clear();
  const std::string& mark = terms_.terminator;
  piece.insert(0, held_);
  const auto* found =
      static_cast<const char*>(memmem(piece.data(), piece.size(), mark.data(), mark.size()));
  is_terminated_ = found != nullptr;
  const std::size_t end = is_terminated_ ? static_cast<std::size_t>(found - piece.data())
                                         : piece.size() - std::min(piece.size(), mark.size());
  held_.assign(piece, end, mark.size());
  piece.resize(end);
}

Outcome<Bytes> BodyChecker::feed(Bytes piece) {
  if (terms_.has_chunks) {
    Bytes data;
    data.reserve(piece.size());
    if (auto fine = chunks_.feed(piece, data); !fine) return std::unexpected(fine.error());
    piece = std::move(data);
  } else if (!terms_.terminator.empty()) {
    cut_at_terminator(piece);
  }
  bytes_ += piece.size();
  if (bytes_ > terms_.bytes.value_or(bytes_)) return refusal(Fault::incomplete_body);
  if (auto fine = check_size(bytes_, terms_); !fine) return std::unexpected(fine.error());
  for (Hasher* hasher : {&md5_, &sha256_, &checksum_}) hasher->add(piece);
  return piece;
}

Outcome<Received> BodyChecker::finish() {
  Outcome<Pairs> trailers;
  if (terms_.has_chunks) trailers = chunks_.finish();
  if (!trailers) return std::unexpected(trailers.error());
  if (!terms_.terminator.empty() && !is_terminated_) return refusal(Fault::malformed_post);
  if (bytes_ != terms_.bytes.value_or(bytes_)) return refusal(Fault::incomplete_body);
  if (bytes_ < terms_.least_bytes) {
    return refusal(Fault::entity_too_small, "the file is smaller than the policy allows");
  }
  if (sha256_.finish() != terms_.sha256) return refusal(Fault::content_sha256_mismatch);
  Received out{.bytes = bytes_,
               .md5 = md5_.finish(),
               .checksum = {.algorithm = terms_.algorithm, .digest = checksum_.finish()}};
  if (!terms_.md5.empty() && terms_.md5 != out.md5) return refusal(Fault::bad_digest);
  if (!terms_.trailer.empty()) terms_.checksum = value_in(*trailers, terms_.trailer);
  if (trailers->size() > (terms_.trailer.empty() ? 0U : 1U)) {
    return refusal(Fault::invalid_request, "x-amz-trailer does not announce a trailer of the body");
  }
  if (terms_.checksum && *terms_.checksum != to_base64(out.checksum.digest)) {
    return refusal(Fault::bad_digest);
  }
  return out;
}

}  // namespace coterie::s3
