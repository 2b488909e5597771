# 归档: what a registrant looks at before it archives or hands in.
link: GD
version: "1"
blocking: [1-1a, 1-3, 1-4, 1-7, 1-8, 1-10, 1-11, 1-14, 2-1, 2-2, 2-4, 2-7, 3-1, 3-3, 3-7, 3-8, X-1, X-7]
others: [1-1b, 1-1c, 1-1d, 1-2, 1-5, 1-6, 2-3, 2-5, 2-6, 2-8, 2-9, 3-4, 3-5, 3-6, 4-1, 4-2, 4-7, X-2, X-3, X-5, X-6, X-12]
# Formats of GB/T 18894-2016 and DA/T 46 practice by PUID: PDF/A, OFD, TIFF, JPEG, PNG, JPEG 2000, text, CSV, XML, WAV, FLAC, MP3, MP4, SIARD, OpenDocument;
# and what proves them: CMS signatures, time-stamps.
long_term: [fmt/95, fmt/354, fmt/476, fmt/477, fmt/478, fmt/479, fmt/480, fmt/481, ofd, fmt/353, fmt/10, fmt/43, fmt/44, fmt/645, fmt/1507, fmt/11, fmt/12, fmt/13,
  x-fmt/392, x-fmt/111, x-fmt/18, fmt/101, fmt/141, fmt/142, fmt/143, fmt/1, fmt/2, fmt/703, fmt/704, fmt/279, fmt/134, fmt/199, fmt/161, fmt/995, fmt/1196,
  fmt/290, fmt/291, fmt/294, fmt/295, fmt/670, rfc3161]
