package loss

import (
	"maps"

	"dengbei/node/internal/store/filestore"
	"dengbei/registry/registrypb"
)

// Sought returns the names of the files that a repository of this centre wants back from a carrier: those that are declared lost,
// and what the lost manifests among them have brought, once these are here.
func (s *Service) Sought(id string) (names map[string]bool, err error) {
	r := &round{Config: s.c, id: id}
	if r.declared, err = r.Ledger.State().LostFiles(id); err != nil {
		return nil, err
	}
	if r.withheld, err = r.Repositories.Withheld(id); err != nil {
		return nil, err
	}
	if search, err := r.searchesLost(); !search || err != nil {
		return nil, err
	}
	records, err := r.lostRecords()
	if err != nil {
		return nil, err
	}

	names = map[string]bool{}
	for _, rec := range records { // a carrier may offer a report before the manifest that names it
		if report := rec.GetContent().GetSealedReport(); len(report) > 0 && !rec.GetReportPurged() {
			names[filestore.DocumentName(digestOf(&registrypb.Manifest{Digest: report}))] = true
		}
	}

	for name := range r.declared {
		names[name] = true
		if len(records) == 0 {
			continue
		}
		added, err := r.Repositories.AddedByLost(id, name)
		if err != nil {
			return nil, err
		}
		for _, f := range added {
			names[f.Name] = true
		}
	}

	purged, err := r.Repositories.PurgedReports()
	maps.DeleteFunc(names, func(name string, _ bool) bool { return purged[name] })
	return names, err
}
