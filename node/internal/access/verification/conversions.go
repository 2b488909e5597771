package verification

import "dengbei/node/internal/holdings/recordinfo"

// markRecords notes which of the records in the report are lost, have a caveat, or are conversions that differ from their originals.
func (f *Findings) markRecords() (err error) {
	for i := range f.Report.Records {
		x := &f.Report.Records[i]
		if x.ConversionDiffers, err = recordinfo.ConversionDiffers(f.service.c.Ledger.State(), x.Position); err != nil {
			return err
		}

		rec, err := f.service.c.Ledger.State().RecordBySeq(x.Position)
		if err != nil {
			return err
		}
		x.Lost = f.service.c.Losses.Has(rec.GetNumber()) // after the content was read, which may have shown it

		caveats, err := recordinfo.UnnamedCaveats(f.service.c.Keys, rec)
		if err != nil {
			return err
		}
		x.Incomplete = len(caveats) > 0
	}
	return nil
}
