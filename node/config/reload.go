package config

import "sync/atomic"

// Reloadable returns c for a running node. All copies of the result see a [Config.Reload] through [Config.Current].
func (c Config) Reloadable() Config {
	c = c.Current()
	c.reloaded = new(atomic.Pointer[Config])
	return c
}

// Reload puts those keys of next in force that need no restart.
func (c Config) Reload(next Config) {
	if c.reloaded != nil {
		c.reloaded.Store(&next)
	}
}

// Current returns c with the keys that were reloaded.
func (c Config) Current() Config { return c.withKeysOf(c.lastReload()) }

func (c Config) lastReload() *Config {
	if c.reloaded == nil {
		return nil
	}
	return c.reloaded.Load()
}

func (c Config) withKeysOf(next *Config) Config {
	if next != nil {
		c.AuthorityName, c.CertificateTitle, c.PublicURL = next.AuthorityName, next.CertificateTitle, next.PublicURL
		c.AutomaticVerification, c.UnitsViewOwn = next.AutomaticVerification, next.UnitsViewOwn
		c.Coverage, c.Inspection.Units, c.StandingStatement = next.Coverage, next.Inspection.Units, next.StandingStatement
		c.Longitude, c.Latitude, c.HazardZone = next.Longitude, next.Latitude, next.HazardZone
		c.Import = next.Import

		// These tighten at once, and loosen at the next start.
		c.DisposalWait, c.KeepConverted = max(c.DisposalWait, next.DisposalWait), max(c.KeepConverted, next.KeepConverted)
		c.CertificateCopies = max(c.CertificateCopies, next.CertificateCopies)
	}
	return c
}
