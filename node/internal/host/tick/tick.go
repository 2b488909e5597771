// Package tick lets a node's periodic work share its wake-ups. Waking an idle process costs more than most of what it then does.
package tick

import "time"

// Align returns a pause that ends on a whole second, and is about as long as d. One below a second stays as it is.
func Align(d time.Duration) time.Duration {
	if d < time.Second {
		return d
	}

	now := time.Now()
	return now.Add(d).Round(time.Second).Sub(now)
}

// After is [time.After] for an aligned pause.
func After(d time.Duration) <-chan time.Time { return time.After(Align(d)) }
