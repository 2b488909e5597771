package datadir

import (
	"errors"
	"strconv"

	"dengbei/node/config"
	"dengbei/node/durable"
	"dengbei/node/status/message"
)

// NewestFormat is the format of the data directory that this build reads and writes. Package migration has a step that leads to each.
const NewestFormat = 4

// ErrNewerFormat is returned for a data directory that a later release has changed.
var ErrNewerFormat = errors.New("the data directory has a newer format")

// formatNumber must keep its field and the file its checksum, so that this build can read the number of any later one.
type formatNumber struct {
	Format uint `json:"format"`
}

// LoadFormat returns the format of the data directory, which is 0 without a number. The error matches [durable.ErrDamaged] for a damaged
// number, and [ErrNewerFormat] for one above [NewestFormat].
func LoadFormat(cfg config.Config) (uint, error) {
	var stored formatNumber
	if _, err := jsonFile[formatNumber](Format.Path(cfg)).Load(&stored); err != nil {
		return 0, err
	}

	if stored.Format > NewestFormat {
		found := strconv.FormatUint(uint64(stored.Format), 10)
		why := message.New("data_format.newer", "path", cfg.DataDir, "found", found, "known", strconv.Itoa(NewestFormat))
		return 0, why.Bilingual(ErrNewerFormat)
	}
	return stored.Format, nil
}

// CheckFormat refuses a data directory that a later release has changed, and writes nothing. A damaged number passes, since the start
// repairs it.
func CheckFormat(cfg config.Config) error {
	if _, err := LoadFormat(cfg); !errors.Is(err, durable.ErrDamaged) {
		return err
	}
	return nil
}

// SaveFormat durably notes the format of the data directory.
func SaveFormat(cfg config.Config, format uint) error {
	return jsonFile[formatNumber](Format.Path(cfg)).Save(formatNumber{format})
}
