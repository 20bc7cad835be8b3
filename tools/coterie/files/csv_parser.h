#pragma once

#include <csv.h>

#include <cstddef>
#include <string_view>

namespace coterie::tool {

/// Parses CSV with libcsv. Refuses a quotation mark inside a field, unless the whole field is in
/// quotation marks.
class CsvParser {
 public:
  /// If `trims` is true, leading and trailing spaces are stripped from unquoted fields.
  CsvParser(char separator, bool trims) {
    csv_init(&parser_, CSV_STRICT | CSV_STRICT_FINI);
    csv_set_delim(&parser_, static_cast<unsigned char>(separator));
    csv_set_space_func(&parser_, trims ? is_blank : is_nothing);
    csv_set_blk_size(&parser_, std::size_t{1} << 16);
  }
  CsvParser(const CsvParser&) = delete;
  CsvParser& operator=(const CsvParser&) = delete;
  ~CsvParser() { csv_free(&parser_); }

  /// Parses a piece of text. Calls target.add_field(std::string_view) for each field and
  /// target.end_row() after each row. Returns false if the text is not valid CSV.
  template <typename Target>
  [[nodiscard]] bool parse(std::string_view text, Target& target) {
    return csv_parse(&parser_, text.data(), text.size(), on_field<Target>, on_row<Target>,
                     &target) == text.size();
  }
  template <typename Target>
  [[nodiscard]] bool finish(Target& target) {
    return csv_fini(&parser_, on_field<Target>, on_row<Target>, &target) == 0;
  }

 private:
  static int is_blank(unsigned char byte) { return byte == ' ' ? 1 : 0; }
  static int is_nothing(unsigned char) { return 0; }
  template <typename Target>
  static void on_field(void* data, std::size_t size, void* target) {
    static_cast<Target*>(target)->add_field({static_cast<const char*>(data), size});
  }
  template <typename Target>
  static void on_row(int, void* target) {
    static_cast<Target*>(target)->end_row();
  }

  csv_parser parser_{};
};

}  // namespace coterie::tool
