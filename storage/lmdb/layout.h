#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

/// The structures in a file, as LMDB 0.9 writes them (version 1 of its data format).
namespace coterie::lmdb {

/// The start of a page (MDB_page). In a branch or a leaf, the offsets of its nodes follow, up to
/// `lower`. In the first page of a large value, `lower` and `upper` count its pages.
struct PageHead {
  std::size_t number;
  std::uint16_t unused;
  std::uint16_t flags;
  std::uint16_t lower;
  std::uint16_t upper;
};
inline constexpr std::uint16_t branch_page = 1;
inline constexpr std::uint16_t leaf_page = 2;
inline constexpr std::uint16_t overflow_page = 4;
inline constexpr std::uint16_t meta_page = 8;
inline constexpr std::uint16_t duplicates_page = 32;  // no file of the table has one
inline constexpr std::size_t smallest_page_bytes = 4096;
inline constexpr std::size_t largest_page_bytes = 32U << 10;

/// The start of a node (MDB_node). The key follows. In a leaf, the value or the number of its page
/// comes next. In a branch, `value_bytes` and `flags` are the low and high bits of a child's page
/// number, and the key of the first node does not count.
struct NodeHead {
  std::uint32_t value_bytes;
  std::uint16_t flags;
  std::uint16_t key_bytes;
};
inline constexpr std::size_t node_alignment = 2;
inline constexpr std::uint16_t large_value_node = 1;
inline constexpr std::uint16_t database_node = 2;
inline constexpr std::uint16_t duplicates_node = 4;  // no file of the table has one

inline constexpr std::size_t no_page = SIZE_MAX;

/// Describes the B+ tree of one database (MDB_db). The main database maps names to these.
struct TreeHead {
  std::uint32_t page_bytes = 0;  // set only in MetaPage::free_pages
  std::uint16_t flags = 0;
  std::uint16_t depth = 0;
  std::size_t branch_pages = 0;
  std::size_t leaf_pages = 0;
  std::size_t overflow_pages = 0;
  std::size_t entries = 0;
  std::size_t root = no_page;
};

/// The first two pages (MDB_meta). The page with the later transaction counts.
struct MetaPage {
  PageHead head{};
  std::uint32_t magic = 0;
  std::uint32_t version = 0;
  std::array<std::size_t, 2> unused{};
  TreeHead free_pages;
  TreeHead main;
  std::size_t last_page = 0;
  std::size_t transaction = 0;
};
inline constexpr std::uint32_t meta_magic = 0xbeefc0de;
inline constexpr std::uint32_t data_version = 1;

}  // namespace coterie::lmdb
