#include "tests/sim/indexes/activity.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/limits/index_limits.h"
#include "client/values.h"
#include "ring/bucket_entries.h"
#include "tests/sim/indexes/catalog.h"
#include "tests/sim/nodes/sdk_host.h"

namespace coterie::sim {
namespace {

constexpr const char* catalog_index_name = "by_tag";
constexpr std::chrono::milliseconds catalog_call_time = 3s;
constexpr std::size_t catalog_records_most = 60;
constexpr std::size_t catalog_open_searches = 4;
constexpr std::uint64_t catalog_tags = 7;
/// The numbers have one or two digits, so their order is not that of their texts.
constexpr std::uint64_t catalog_numbers = 12;

/// The tags ascend. The last two differ only after the bytes that an entry holds.
Bytes catalog_tag(std::uint64_t number) {
  constexpr std::array short_tags = {"a", "ab", "b", "c", "d"};
  if (number < short_tags.size()) return short_tags.at(static_cast<std::size_t>(number));
  return Bytes(limits::index_entry_term_bytes + 10, 'e') + std::to_string(number);
}

struct CatalogKind {
  const char* bucket;
  Resolver resolver;
  wire::ValueType type;  // a text is JSON
  BucketKind kind = BucketKind::eventual;
  std::size_t partition_keys = 15;
};
constexpr CatalogKind catalog_kinds[] = {
    {"indexes-siblings", Resolver::siblings, wire::ValueType::text},
    {"indexes-lww", Resolver::lww, wire::ValueType::text},
    {"indexes-sets", Resolver::merge, wire::ValueType::set},
    {"indexes-maps", Resolver::merge, wire::ValueType::map},
    {"indexes-registers", Resolver::siblings, wire::ValueType::text, BucketKind::linearizable, 30},
    // These registers have many pages.
    {"indexes-pages", Resolver::siblings, wire::ValueType::text, BucketKind::linearizable, 2},
};

Catalog::Values catalog_values_in(const std::vector<client::Sibling>& siblings) {
  Catalog::Values out;
  for (const client::Sibling& sibling : siblings) {
    if (!sibling.is_collection()) {
      out.insert(sibling.value);
      continue;
    }
    client::TypedValue value = client::decode_value(sibling).value();
    out.merge(value.members);
    const auto field = value.fields.find("tag");
    if (field != value.fields.end()) out.insert(std::get<Bytes>(field->second));
  }
  return out;
}

/// The writers and the readers of one Catalog. They use the bucket's own quorums. All are in one
/// site, so local quorums meet, too.
class CatalogClients {
 public:
  CatalogClients(Scene& scene, SdkHost& host, const CatalogKind& kind)
      : scene_(scene),
        host_(host),
        kind_(kind),
        random_(scene.random.fork()),
        catalog_{.bucket = kind.bucket} {
    // A node may get a key for encryption at any start, and would then refuse TermForm::plain.
    index_.form = random_.chance(0.3) ? TermForm::hashed : TermForm::shown;
    index_.name = catalog_index_name;
    index_.fields.emplace_back(kind.type == wire::ValueType::set ? whole_value_field : "tag");
    if (kind.type == wire::ValueType::text && has_ranges()) index_.fields.emplace_back("n");
  }

  void start() {
    repeat(150ms, &CatalogClients::begin_write);
    repeat(300ms, &CatalogClients::begin_search);
    repeat(3s, &CatalogClients::operate);
  }
  void stop() { is_stopped_ = true; }

  [[nodiscard]] bool has_index() const {
    return !scene_.epoch().bucket(catalog_.bucket)->indexes.empty();
  }
  void order_index() { order(topology::CreateIndex{catalog_.bucket, index_}); }

  /// Gets all records, and queries all tags. Returns a difference, or an empty text.
  std::string compare_with_gets(client::Quorum r) {
    last_read_.clear();
    for (const Catalog::Name& name : names_) {
      host_.core.get(key_of(name), {.r = r}, [this, name](const Result<client::GetResult>& read) {
        if (read) last_read_[name] = catalog_values_in(read->siblings);
      });
    }
    wait_for_calls();
    if (last_read_.size() != names_.size()) return "a get fails";
    // The last query has no conditions.
    for (std::uint64_t i = 0; i < catalog_tags + (has_ranges() ? 1U : 0U); ++i) {
      Catalog::Search& search = new_search();
      if (i < catalog_tags) search.filter.tag = catalog_tag(i);
      read_page(search, {}, {.r = r});
      wait_for_calls();
      if (search.outcome != Outcome::done) return "a query fails: " + last_error_;
      std::vector<std::pair<Catalog::Name, Catalog::Values>> expected;
      for (const auto& [name, values] : last_read_) {
        if (catalog_.first_match(search, name, values)) expected.emplace_back(name, values);
      }
      if (!std::ranges::is_permutation(search.found, expected)) {
        return "the query at " + seconds_text(search.begin) + " differs from the gets";
      }
      scene_.tally["found records compared with gets"] += expected.size();
    }
    return "";
  }

  void judge_searches() const {
    const Catalog::Promises promises{
        .quorums_meet = !scene_.has_silent_loss(),
        .may_misorder = kind_.resolver == Resolver::lww && scene_.history.has_wrong_clocks,
        .has_wrong_clocks = scene_.history.has_wrong_clocks};
    for (const Catalog::Search& search : catalog_.searches) {
      if (search.outcome != Outcome::done) continue;
      scene_.report(catalog_.judge(search, promises));
      if (promises.quorums_meet) ++scene_.tally["queries judged"];
    }
  }

 private:
  [[nodiscard]] bool has_ranges() const { return index_.form != TermForm::hashed; }
  [[nodiscard]] bool has_numbers() const { return index_.fields.size() > 1; }
  [[nodiscard]] client::Key key_of(const Catalog::Name& name) const {
    return {catalog_.bucket, name.first, name.second};
  }
  [[nodiscard]] Bytes partition_key_at(std::uint64_t number) const {
    return std::string("key-") + std::to_string(number % kind_.partition_keys);
  }
  [[nodiscard]] Bytes some_tag() { return catalog_tag(random_.below(catalog_tags)); }
  void tell(const std::string& what) const { scene_.cluster.story().tell(catalog_.bucket, what); }
  void wait_for_calls() {
    scene_.wait_for([this] { return host_.core.pending() == 0; }, 120s, "a last read hangs");
  }

  void repeat(Duration pause_most, void (CatalogClients::*step)()) {
    host_.timers.start(draw(random_, 1ms, pause_most * scene_.recipe.leisure), [=, this] {
      if (is_stopped_) return;
      (this->*step)();
      repeat(pause_most, step);
    });
  }

  /// Does not wait for the answer. The next epochs show whether the order was carried out.
  void order(topology::Order what) {
    SimNode& node = scene_.some_member();
    if (node.is_ready()) node.order(std::move(what), [](const Result<topology::Answer>&) {});
  }

  void operate() {
    const bool had_index = std::exchange(had_index_, has_index());
    if (had_index_ != had_index) ++scene_.tally[had_index ? "indexes dropped" : "indexes created"];
    if (!had_index_) return order_index();
    if (random_.chance(0.05)) order(topology::DropIndex{catalog_.bucket, catalog_index_name});
  }

  void begin_write() {
    const std::size_t known = names_.size();
    const bool adds = known == 0 || (known < catalog_records_most && random_.chance(0.3));
    if (adds) names_.emplace_back(partition_key_at(known), std::to_string(known));
    const Catalog::Name name =
        names_[adds ? known : static_cast<std::size_t>(random_.below(known))];
    if (!busy_.insert(name).second) return;
    // A change of a merging bucket begins with a read of its own.
    if (kind_.resolver == Resolver::merge) return change(name);
    if (kind_.kind == BucketKind::linearizable) {
      if (random_.chance(0.5)) return transact(name);
    } else if (kind_.resolver == Resolver::siblings && random_.chance(0.2)) {
      return put(name, nullptr);
    }
    host_.core.get(key_of(name), {.deadline = catalog_call_time},
                   [this, name](const Result<client::GetResult>& read) {
                     if (read && !is_stopped_) return put(name, &*read);
                     busy_.erase(name);
                   });
  }

  /// Without a read, the value becomes a sibling.
  void put(const Catalog::Name& name, const client::GetResult* read) {
    const client::Context context = read == nullptr ? client::Context() : read->context;
    if (read != nullptr && read->is_found() && random_.chance(0.2)) {
      return send(name, client::Write::remove(key_of(name), context), {}, true);
    }
    const Bytes value = new_json();
    send(name, client::Write::put(key_of(name), value, context), {value}, read != nullptr);
  }

  /// Returns a value that differs from all earlier ones. Some have arrays, and some no terms.
  Bytes new_json() {
    const std::uint64_t tags = random_.chance(0.6) ? 1 : random_.below(4);
    const std::uint64_t number = random_.below(catalog_numbers);
    std::vector<Catalog::Term> terms;
    Bytes json = "{\"id\":" + std::to_string(catalog_.terms.size());
    json.append(",\"n\":").append(std::to_string(number)).append(random_.chance(0.2) ? ".0" : "");
    json.append(",\"tag\":").append(tags == 1 ? "" : "[");
    for (std::uint64_t i = 0; i < tags; ++i) {
      terms.emplace_back(some_tag(), has_numbers() ? number : 0);
      json.append(i == 0 ? "\"" : ",\"").append(terms.back().first).append("\"");
    }
    json.append(tags == 1 ? "" : "]").append(",\"pad\":\"").append(padding()).append("\"}");
    if (random_.chance(0.05)) {
      json.insert(json.begin(), '#');
      terms.clear();
    }
    catalog_.terms[json] = std::move(terms);
    return json;
  }

  Bytes padding() {
    const std::size_t usual = kind_.partition_keys < 5 ? limits::register_page_bytes / 3 : 1;
    return Bytes(random_.chance(0.1) ? limits::large_value_bytes : usual, 'x');
  }

  /// Writes this record and up to two others. Some of them expire.
  void transact(const Catalog::Name& first) {
    std::vector<Catalog::Name> names = {first};
    for (int i = 0; i < 2; ++i) {
      const Catalog::Name& other = names_[static_cast<std::size_t>(random_.below(names_.size()))];
      if (busy_.insert(other).second) names.push_back(other);
    }
    client::Transaction transaction{.bucket = catalog_.bucket};
    std::vector<std::function<void(const Error*)>> ends;
    for (const Catalog::Name& name : names) {
      const Catalog::Values values =
          random_.chance(0.15) ? Catalog::Values() : Catalog::Values{new_json()};
      const std::chrono::milliseconds life(random_.chance(0.25) ? 1 + random_.below(4000) : 0);
      transaction.steps.push_back(
          {name.first, values.empty() ? client::Change::remove(name.second)
                                      : client::Change::put(name.second, *values.begin(), life)});
      ends.push_back(note_write(name, values, true));
      if (values.empty() || life == 0ms) continue;
      catalog_.records[name].back().time_to_live = life;
      ++scene_.tally["indexed records with an expiry"];
    }
    host_.core.transact(std::move(transaction), {.deadline = catalog_call_time},
                        [this, ends](const Result<client::Applied>& result) {
                          for (const auto& end : ends) end(result ? nullptr : &result.error());
                          if (!result) return;
                          ++scene_.tally["transactions beside queries"];
                          // The other registers are still locked.
                          if (!is_stopped_) begin_search();
                        });
  }

  void change(const Catalog::Name& name) {
    client::ValueChange operations;
    operations.remove_key();
    Catalog::Values values;
    const bool is_set = kind_.type == wire::ValueType::set;
    for (auto more = random_.chance(0.15) ? 0 : 1 + random_.below(is_set ? 3 : 1); more > 0;
         --more) {
      values.insert(some_tag());
    }
    for (const Bytes& tag : values) {
      catalog_.terms[tag] = {Catalog::Term(tag, 0)};
      if (is_set) operations.add_member(tag);
      if (!is_set) operations.set_field("tag", tag).set_field("pad", padding());
    }
    // A change removes only what it has read, and a write in doubt may hide values from that read.
    const bool sees_all =
        std::ranges::count(catalog_.records[name], Outcome::unknown, &Catalog::Write::outcome) == 0;
    send(name, operations.of(key_of(name)), std::move(values), sees_all);
  }

  /// Returns the function to call at the end of the write, with its error or with null.
  std::function<void(const Error*)> note_write(const Catalog::Name& name, Catalog::Values values,
                                               bool replaces) {
    const std::string what = "the write of " + name.first + "/" + name.second;
    std::string shown;
    for (const Bytes& value : values) shown.append(" ").append(value.substr(0, 40));
    tell(what + " begins:" + (values.empty() ? " a delete" : shown));
    Catalog::Write& write = catalog_.records[name].emplace_back(
        Catalog::Write{{.begin = scene_.now()}, std::move(values), replaces});
    return [this, &write, name, what](const Error* error) {
      tell(what + (error == nullptr ? " is done" : " fails: " + error->message));
      write.end = scene_.now();
      write.outcome = error == nullptr           ? Outcome::done
                      : client::in_doubt(*error) ? Outcome::unknown
                                                 : Outcome::refused;
      busy_.erase(name);
    };
  }

  void send(const Catalog::Name& name, client::Write request, Catalog::Values values,
            bool replaces) {
    auto end = note_write(name, std::move(values), replaces);
    host_.core.write(std::move(request), {.deadline = catalog_call_time},
                     [end](const Result<client::PutResult>& result) {
                       end(result ? nullptr : &result.error());
                     });
  }

  Catalog::Search& new_search() {
    Catalog::Search& search = catalog_.searches.emplace_back();
    search.begin = scene_.now();
    ++open_searches_;
    return search;
  }

  Catalog::Filter draw_filter() {
    Catalog::Filter filter;
    if (random_.chance(0.2)) filter.partition_key = partition_key_at(random_.next());
    if (!has_ranges() || random_.chance(0.6)) {
      filter.tag = some_tag();
      if (has_numbers() && random_.chance(0.4)) filter.number_from = random_.below(catalog_numbers);
      if (has_numbers() && random_.chance(0.4)) {
        filter.number_to = filter.number_from + 1 + random_.below(catalog_numbers);
      }
    } else if (random_.chance(0.3)) {
      filter.tag_prefix = some_tag().substr(0, 1);
    } else {
      const std::uint64_t from = random_.below(catalog_tags);
      if (random_.chance(0.7)) filter.tag_from = catalog_tag(from);
      if (random_.chance(0.7)) filter.tag_to = catalog_tag(from + 1 + random_.below(3));
    }
    return filter;
  }

  void begin_search() {
    if (open_searches_ >= catalog_open_searches) return;
    Catalog::Search& search = new_search();
    search.filter = draw_filter();
    search.descends = random_.chance(0.4);
    if (random_.chance(0.4)) search.shape = static_cast<wire::RangeShape>(random_.below(3));
    const auto page = static_cast<std::uint32_t>(random_.chance(0.4) ? 1 + random_.below(5) : 0);
    read_page(search, {},
              {.deadline = catalog_call_time, .page_records = page, .shape = search.shape});
  }

  [[nodiscard]] client::Query query_of(const Catalog::Search& search) const {
    const Catalog::Filter& filter = search.filter;
    client::Query query{.bucket = catalog_.bucket,
                        .index = catalog_index_name,
                        .partition_key = filter.partition_key,
                        .descending = search.descends};
    if (!filter.tag.empty()) query.equal.emplace_back(filter.tag);
    if (!filter.tag_from.empty()) query.from.emplace(filter.tag_from);
    if (!filter.tag_to.empty()) query.to.emplace(filter.tag_to);
    if (!filter.tag_prefix.empty()) query.prefix.emplace(filter.tag_prefix);
    if (filter.number_from != 0) query.from.emplace(filter.number_from);
    if (filter.number_to != Catalog::Filter().number_to) query.to.emplace(filter.number_to);
    return query;
  }

  void read_page(Catalog::Search& search, const client::Cursor& cursor,
                 const client::FindOptions& options) {
    const auto take = [this, &search, options](const Result<client::ScanPage>& page) {
      if (page) take_records(search, *page);
      if (page && !page->is_last) {
        ++scene_.tally["pages of queries with a cursor"];
        return read_page(search, page->next, options);
      }
      --open_searches_;
      search.end = scene_.now();
      search.outcome = page ? Outcome::done : Outcome::refused;
      if (!page) last_error_ = page.error().message;
      tell("the query from " + seconds_text(search.begin) +
           (page ? " is done" : " fails: " + last_error_));
    };
    host_.core.find(query_of(search), cursor, options, take);
  }

  static void take_records(Catalog::Search& search, const client::ScanPage& page) {
    search.count += page.count;
    const bool has_values = search.shape == wire::RangeShape::records;
    for (const client::ScanRecord& record : page.records) {
      search.found.emplace_back(
          Catalog::Name(record.partition_key, record.sort_key),
          has_values ? catalog_values_in(record.siblings) : Catalog::Values());
    }
  }

  Scene& scene_;
  SdkHost& host_;
  CatalogKind kind_;
  Random random_;
  Catalog catalog_;
  Index index_;
  std::vector<Catalog::Name> names_;
  std::set<Catalog::Name> busy_;  // the records that are being written
  std::map<Catalog::Name, Catalog::Values> last_read_;
  std::size_t open_searches_ = 0;
  std::string last_error_;
  bool had_index_ = false;
  bool is_stopped_ = false;
};

class IndexActivity final : public Activity {
 public:
  IndexActivity(Scene& scene, BucketKind kind)
      : scene_(scene),
        kind_(kind),
        host_(scene.cluster, 0, scene.random.fork(), scene.lasting_site()) {}
  ~IndexActivity() override { host_.core.close(); }

  void prepare() override {
    scene_.amend([this](EpochContents& next) {
      for (const CatalogKind& kind : catalog_kinds) {
        if (kind.kind != kind_) continue;
        Bucket bucket =
            *scene_.epoch().bucket(kind_ == BucketKind::eventual ? lww_bucket : register_bucket);
        bucket.name = kind.bucket;
        bucket.resolver = kind.resolver;
        bucket.sloppy = false;
        bucket.feed = {};
        check(create_bucket(next, bucket).has_value(), "the bucket can be created");
      }
    });
    for (const CatalogKind& kind : catalog_kinds) {
      if (kind.kind == kind_) clients_.emplace_back(scene_, host_, kind);
    }
  }
  void start() override { std::ranges::for_each(clients_, &CatalogClients::start); }
  void stop() override { std::ranges::for_each(clients_, &CatalogClients::stop); }
  [[nodiscard]] bool is_idle() const override { return host_.core.pending() == 0; }

  void judge() override {
    for (CatalogClients& clients : clients_) clients.judge_searches();
    for (CatalogClients& clients : clients_) compare_at_rest(clients);
  }

 private:
  /// A difference may pass, because a build or a write in doubt may still be under way.
  void compare_at_rest(CatalogClients& clients) {
    const bool has_all_owners = !scene_.history.wiped_at;
    const client::Quorum r =
        has_all_owners ? client::Quorum{client::Quorum::all} : client::Quorum{};
    for (const Instant end = scene_.now() + 120s; !scene_.is_over(); scene_.run_for(2s)) {
      std::string fault = "the index is not created";
      if (clients.has_index()) {
        fault = clients.compare_with_gets(r);
      } else if (has_all_owners) {
        clients.order_index();
      } else {
        return;  // Nobody may know whether the lost member supports indexes.
      }
      if (fault.empty()) return;
      if (scene_.now() > end) return scene_.report(Violation{"queries equal gets", fault});
    }
  }

  Scene& scene_;
  BucketKind kind_;
  SdkHost host_;
  std::deque<CatalogClients> clients_;
};

}  // namespace

std::unique_ptr<Activity> make_indexes(Scene& scene, BucketKind kind) {
  return std::make_unique<IndexActivity>(scene, kind);
}

}  // namespace coterie::sim
