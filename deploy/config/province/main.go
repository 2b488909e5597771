// Command province writes an example network for all divisions that are in use: a configuration for each centre, and the commands that join them.
//
//	go run ./deploy/config/province DIR
//
// Addresses are from RFC 5737, and who has no place in the table of divisions gets that of its city: replace both.
package main

import (
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"testing/fstest"

	"dengbei/registry"
)

func main() {
	if len(os.Args) != 2 || strings.HasPrefix(os.Args[1], "-") {
		fmt.Fprintln(os.Stderr, "usage: province DIR")
		os.Exit(2)
	}
	if err := os.CopyFS(os.Args[1], network()); err != nil { // which replaces no file
		fmt.Fprintln(os.Stderr, "province:", err)
		os.Exit(1)
	}
}

const configuration = `# %[1]s. "dengbei config doc" explains every key.
data_dir: /var/lib/dengbei
centre: "%[2]s"
peer: {advertise: "192.0.2.%[3]d:7400"}
gossip: {advertise: "192.0.2.%[3]d:7401"}
web: {advertise: "192.0.2.%[3]d:7443"}
longitude: %[4]g
latitude: %[5]g
failure_domain: {site: site-%[2]s, power: power-%[2]s, array: array-%[2]s, administrator: archive-%[2]s}
`

// votingCities and the province make five voters.
const votingCities = 4

func network() fstest.MapFS {
	all := slices.DeleteFunc(slices.Clone(registry.Divisions()), func(d registry.Division) bool { return !d.InUse() })
	cities := slices.DeleteFunc(slices.Clone(all), func(d registry.Division) bool { return d.Level != registry.LevelCity })
	files, held := fstest.MapFS{}, map[string]int{}
	var invitations, agreements strings.Builder
	for i, d := range all {
		rank := slices.IndexFunc(cities, func(c registry.Division) bool { return c.Code[:4] == d.Code[:4] })
		city := cities[max(rank, 0)]
		files[d.Code+".yaml"] = &fstest.MapFile{Data: fmt.Appendf(nil, configuration, d.FullName(), d.Code, 10+i, float64(city.LongitudeE6)/1e6,
			float64(city.LatitudeE6)/1e6)}
		switch {
		case d.Level == registry.LevelProvince:
			fmt.Fprintf(&invitations, "at %s: dengbei network init --name zj --origin archives.zj.example/log\n", d.Code)
		case d == city && rank < votingCities:
			fmt.Fprintf(&invitations, "at %s: dengbei network invite %s --voter\n", all[0].Code, d.Code)
		default:
			fmt.Fprintf(&invitations, "at %s: dengbei network invite %s\n", all[0].Code, d.Code)
		}
		for _, holder := range holders(city, cities, held) {
			held[holder.Code]++
			fmt.Fprintf(&agreements, "at %[1]s: dengbei agreement propose zj-%[1]s-%[2]s --owner %[1]s --holder %[2]s\n"+
				"at %[2]s: dengbei agreement approve zj-%[1]s-%[2]s\n", d.Code, holder.Code)
		}
	}
	files["commands.txt"] = &fstest.MapFile{Data: []byte(invitations.String() + agreements.String())}
	return files
}

// holders returns the two cities that hold least, of those that are more than 100 km away.
func holders(of registry.Division, cities []registry.Division, held map[string]int) []registry.Division {
	const near = 1.2e6 // micro-degrees
	far := slices.DeleteFunc(slices.Clone(cities), func(c registry.Division) bool {
		return math.Hypot(float64(c.LongitudeE6-of.LongitudeE6), float64(c.LatitudeE6-of.LatitudeE6)) < near
	})
	slices.SortStableFunc(far, func(a, b registry.Division) int { return held[a.Code] - held[b.Code] })
	return far[:2]
}
