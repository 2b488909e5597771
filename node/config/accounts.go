package config

import (
	"cmp"
	"time"
)

// Accounts is what a centre asks of passwords and sessions (GB/T 22239-2019, 8.1.4.1). One person can edit this file, so none of it can be
// switched off.
type Accounts struct {
	PasswordLength  int           `yaml:"password_length"`  // characters, 8 to 64. Default 12
	PasswordAge     time.Duration `yaml:"password_age"`     // until it has to be changed, a day to a year. Default 2160h
	PasswordHistory int           `yaml:"password_history"` // passwords that are not taken again, 3 to 24. Default 5
	LockAfter       int           `yaml:"lock_after"`       // failures in a row, 3 to 10. Default 5
	LockFor         time.Duration `yaml:"lock_for"`         // 5 minutes to a day. Default 15m
	Idle            time.Duration `yaml:"idle"`             // after which a session ends, 5 minutes to 2 hours. Default 30m
	Session         time.Duration `yaml:"session"`          // after which it ends in any case, an hour to a day. Default 12h
}

func (a Accounts) validate() error {
	const day = 24 * time.Hour
	faults := []error{
		within("password_length", a.PasswordLength, 8, 64), within("password_age", a.PasswordAge, day, year),
		within("password_history", a.PasswordHistory, 3, 24), within("lock_after", a.LockAfter, 3, 10),
		within("lock_for", a.LockFor, 5*time.Minute, day), within("idle", a.Idle, 5*time.Minute, 2*time.Hour),
		within("session", a.Session, time.Hour, day),
	}
	return cmp.Or(faults...)
}

func within[T int | time.Duration](key string, value, least, most T) error {
	if value < least || value > most {
		return invalid(key, "%s %v, want %v to %v", key, value, least, most)
	}
	return nil
}
