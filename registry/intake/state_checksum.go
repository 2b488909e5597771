package intake

import (
	"bytes"
	"hash/crc32"
)

// A state file ends with a line that has the CRC-32 of all bytes before it, as 32 spaces (0) and tabs (1). Earlier releases refuse an
// unknown member but skip white space, so they still read the file after a downgrade.
const checksumLineBytes = 32 + 1

func checksumLine(content []byte) []byte {
	line, sum := make([]byte, 0, checksumLineBytes), crc32.ChecksumIEEE(content)
	for bit := 31; bit >= 0; bit-- {
		line = append(line, " \t"[sum>>bit&1])
	}
	return append(line, '\n')
}

// matchesChecksum accepts a file without a checksum: earlier releases wrote none.
func matchesChecksum(file []byte) bool {
	at := len(file) - checksumLineBytes
	if at < 0 || string(bytes.TrimLeft(file[at:], " \t")) != "\n" {
		return true
	}
	return bytes.Equal(file[at:], checksumLine(file[:at]))
}
