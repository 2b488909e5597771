package offline

import (
	"fmt"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// conversionNotice returns a file in both languages if a record is a conversion that differs from its original.
func (s *Service) conversionNotice(rec *registrypb.Record) ([]intake.TagFile, error) {
	if differs, err := recordinfo.ConversionDiffers(s.c.Ledger.State(), rec.GetSeq()); !differs {
		return nil, err
	}
	const key = "conversion_differs"
	text := fmt.Appendf(nil, "%s\n%s\n%s\n", rec.GetNumber(), texts("zh-CN").T(key), texts("en").T(key))
	return []intake.TagFile{{Name: "conversion.txt", Content: text}}, nil
}
