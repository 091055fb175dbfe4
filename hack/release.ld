/* Unwind tables are a seventh of a program, and a C++ exception ends ours with or without them.
   Swift keeps frame pointers, which perf follows. */
SECTIONS {
  /DISCARD/ : { *(.eh_frame) *(.eh_frame_hdr) }
} INSERT AFTER .text;
