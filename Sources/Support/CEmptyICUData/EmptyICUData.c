// Yams imports all of Foundation, which brings 34 MB of ICU's locales, time zones and converters. Our programs use none of them: the
// regular expressions of Yams need only the character properties in ICU's code. Given this empty package, the linker leaves ICU's own out.
//
// The symbol is named after ICU's version. With a toolchain that has another, the programs work and are larger, and hack/image says so.
#include <stdint.h>

// DataHeader and an OffsetTOC without entries, as in ICU's ucmndata.h.
struct icu_package {
  uint16_t header_bytes;
  uint8_t magic[2];
  uint16_t info_bytes, reserved_word;
  uint8_t is_big_endian, charset_family, code_unit_bytes, reserved_byte;
  uint8_t format[4], format_version[4], data_version[4];
  _Alignas(16) uint32_t entry_count;
};

const struct icu_package icudt76_dat = {
    .header_bytes = __builtin_offsetof(struct icu_package, entry_count),
    .magic = {0xda, 0x27},
    .info_bytes = 20,
    .is_big_endian = __BYTE_ORDER__ == __ORDER_BIG_ENDIAN__,
    .code_unit_bytes = 2,
    .format = {'C', 'm', 'n', 'D'},
    .format_version = {1},
};
