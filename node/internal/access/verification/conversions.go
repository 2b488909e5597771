package verification

import "dengbei/node/internal/holdings/recordinfo"

// markConversions notes which of the records in the report are conversions that differ from their originals.
func (f *Findings) markConversions() (err error) {
	for i := range f.Report.Records {
		x := &f.Report.Records[i]
		if x.ConversionDiffers, err = recordinfo.ConversionDiffers(f.service.c.Ledger.State(), x.Position); err != nil {
			return err
		}
	}
	return nil
}
