package reinstate

import (
	"cmp"

	"dengbei/node/logbook"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// restorePlace gives a new machine the location of the lost one, unless it was told its own. Without one no copy counts as off-site.
func (s *Service) restorePlace(p profile, lost *registrypb.Member) error {
	now := s.c.Settings.Config.Current()
	seat, _ := registry.BuiltinDivisions().Of(now.Centre) // what set-up takes for empty fields
	at := func(longitudeE6, latitudeE6 int32) bool {
		return now.Longitude == degrees(longitudeE6) && now.Latitude == degrees(latitudeE6)
	}
	if !at(0, 0) && !at(seat.LongitudeE6, seat.LatitudeE6) {
		return nil
	}

	longitude, latitude := setting[float64](p.Proposals, "longitude"), setting[float64](p.Proposals, "latitude")
	if longitude == 0 && latitude == 0 { // those of the enrolment lack later corrections
		longitude, latitude = degrees(lost.GetLongitudeE6()), degrees(lost.GetLatitudeE6())
	}
	zone := cmp.Or(now.HazardZone, setting[string](p.Proposals, "hazard_zone"))
	if longitude == 0 && latitude == 0 || longitude == now.Longitude && latitude == now.Latitude && zone == now.HazardZone {
		return nil
	}

	if err := s.c.Settings.PutPlace(longitude, latitude, zone); err != nil {
		return err
	}
	return s.c.Audit(logbook.Entry{Action: action, Outcome: logbook.Done, Reason: "ACCEPTED", Object: "setting:longitude setting:latitude"})
}

func degrees(micro int32) float64 { return float64(micro) / 1e6 }
