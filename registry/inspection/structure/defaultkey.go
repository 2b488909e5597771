package structure

import (
	"bytes"
	"crypto/md5"
	"crypto/rc4"
	"crypto/sha1"
	"encoding/binary"
	"hash"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/richardlehane/mscfb"
	"github.com/xuri/excelize/v2"

	"dengbei/registry/internal/unpack"
)

// defaultPassword is what Excel encrypts with when only the structure of a workbook is protected, and tries by itself (MS-XLS 2.2.10).
const defaultPassword = "VelvetSweatshop"

// maxDecryptedBytes bounds a workbook that is tried with the default password, which happens in memory.
const maxDecryptedBytes = 32 << 20

// longSpin is a key derivation of a million rounds or more; Office uses 100,000.
var longSpin = regexp.MustCompile(`spinCount\s*=\s*["'](?:[^"']{7}|[^"']*&)`)

// encryptedPackage examines an encrypted OOXML document if it opens with the default password.
func (x *examiner) encryptedPackage(f File, r *mscfb.Reader, stream string) []Remark {
	at := slices.IndexFunc(r.File, func(e *mscfb.File) bool { return strings.EqualFold(e.Name, "EncryptionInfo") })
	if at < 0 || f.Size > maxDecryptedBytes {
		return encrypted(stream)
	}
	info, raw := make([]byte, r.File[at].Size), make([]byte, f.Size)
	n, _ := r.File[at].ReadAt(info, 0)
	if _, err := io.ReadFull(io.NewSectionReader(f.Content, 0, f.Size), raw); err != nil || n < len(info) || longSpin.Match(info) {
		return encrypted(stream)
	}
	plain := decryptWithDefault(raw)
	inner := File{Content: bytes.NewReader(plain), Size: int64(len(plain)), Roots: f.Roots}
	var err error
	if inner.Zip, err = unpack.OpenZip(inner.Content, inner.Size); err != nil { // another password gives noise
		return encrypted(stream)
	}
	x.depth++
	defer func() { x.depth-- }()
	return append([]Remark{{Code: Restricted, Params: map[string]string{"part": "Excel"}}}, x.zip(inner)...)
}

// decryptWithDefault returns nil if the library cannot decrypt the file.
func decryptWithDefault(file []byte) (plain []byte) {
	defer func() { _ = recover() }() // the file is still encrypted, not damaged
	plain, _ = excelize.Decrypt(file, &excelize.Options{Password: defaultPassword})
	return plain
}

// hasDefaultKey checks the default password against the verifier in the FilePass record of an XLS workbook (MS-OFFCRYPTO 2.3.5 to 2.3.7).
func hasDefaultKey(record []byte) bool {
	var password []byte
	for _, c := range []byte(defaultPassword) {
		password = append(password, c, 0)
	}
	block := make([]byte, 4) // the number of the first
	switch {
	case hasPrefix(record, "\x00\x00"): // XOR obfuscation stores the key and a hash of the password
		return string(record[2:]) == "\x59\xb3\x0a\x9a"
	case hasPrefix(record, "\x01\x00\x01\x00\x01\x00") && len(record) >= 54: // RC4
		first := md5.Sum(password)
		salted := md5.Sum(bytes.Repeat(slices.Concat(first[:5], record[6:22]), 16))
		key := md5.Sum(slices.Concat(salted[:5], block))
		return verifies(key[:], record[22:54], md5.New())
	case len(record) >= 46: // RC4 by CryptoAPI
		verifier := record[min(14+uint64(binary.LittleEndian.Uint32(record[10:])), uint64(len(record))):]
		keyBytes := max(binary.LittleEndian.Uint32(record[30:])/8, 5)
		if len(verifier) < 60 || keyBytes > 16 {
			return false
		}
		salted := sha1.Sum(slices.Concat(verifier[4:20], password))
		sum := sha1.Sum(slices.Concat(salted[:], block))
		key := sum[:keyBytes]
		if keyBytes == 5 {
			key = slices.Concat(key, make([]byte, 11))
		}
		return verifies(key, slices.Concat(verifier[20:36], verifier[40:60]), sha1.New())
	}
	return false
}

// verifies reports whether key decrypts 16 bytes that are followed by their hash.
func verifies(key, encrypted []byte, h hash.Hash) bool {
	c, err := rc4.NewCipher(key)
	if err != nil {
		return false
	}
	plain := make([]byte, len(encrypted))
	c.XORKeyStream(plain, encrypted)
	h.Write(plain[:16])
	return bytes.Equal(h.Sum(nil), plain[16:])
}
