// Package beijing has the time zone of the archives' dates and deadlines.
package beijing

import "time"

// Zone is UTC+8 all year, whatever the machine's time zone database says.
var Zone = time.FixedZone("UTC+8", 8*60*60)
