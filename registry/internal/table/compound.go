package table

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/richardlehane/mscfb"
	"github.com/xuri/excelize/v2"
)

// defaultPassword is the key with which Excel encrypts a workbook that is only protected against changes (MS-OFFCRYPTO).
const defaultPassword = "VelvetSweatshop"

// maxSpinCount is ten times the rounds in which Office derives a key.
const maxSpinCount = 1_000_000

var spinCount = regexp.MustCompile(`spinCount\s*=\s*["']([^"']*)`)

// compound reads XLS and WPS .et, and XLSX that is encrypted with Excel's default key.
func (b *builder) compound(content []byte) (err error) {
	defer func() { // the libraries trust the file
		if p := recover(); p != nil {
			err = damaged(fmt.Errorf("%v", p))
		}
	}()
	// The library allocates by these counts of sectors: directory, FAT, mini FAT and DIFAT.
	for _, at := range []int{40, 44, 64, 72} {
		if len(content) < 512 || int64(binary.LittleEndian.Uint32(content[at:])) > int64(len(content)/512) {
			return damaged(io.ErrUnexpectedEOF)
		}
	}
	doc, err := mscfb.New(bytes.NewReader(content))
	if err != nil {
		return damaged(err)
	}
	streams := map[string]*mscfb.File{}
	for _, f := range doc.File {
		if len(f.Path) == 0 {
			streams[strings.ToLower(f.Name)] = f
		}
	}
	for _, name := range []string{"workbook", "book", "encryptioninfo"} {
		f := streams[name]
		if f == nil {
			continue
		}
		if f.Size < 0 || f.Size > int64(len(content)) {
			return damaged(io.ErrUnexpectedEOF)
		}
		stream := make([]byte, f.Size)
		if _, err := io.ReadFull(f, stream); err != nil {
			return damaged(err)
		}
		if name == "encryptioninfo" {
			return b.encrypted(content, stream)
		}
		return b.biff(stream)
	}
	return ErrNotTable
}

func (b *builder) encrypted(content, info []byte) error {
	for _, m := range spinCount.FindAllSubmatch(info, -1) {
		if whole(string(m[1]), maxSpinCount+1) > maxSpinCount {
			return ErrEncrypted
		}
	}
	plain, err := excelize.Decrypt(content, &excelize.Options{Password: defaultPassword})
	if err != nil || Sniff(plain) != Zip {
		return ErrEncrypted
	}
	return b.zipped(plain)
}
