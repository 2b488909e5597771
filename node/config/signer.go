package config

// Signer is a program on this machine that signs with keys in a device.
type Signer struct {
	// Socket is the path of its Unix socket.
	Socket string `yaml:"socket" is:"path"`

	// Algorithms names the keys that are made in the device: ed25519, sm2 or both. Existing keys stay where they are until the next rotation.
	Algorithms []string `yaml:"algorithms"`
}

func (s Signer) validate() error {
	for _, a := range s.Algorithms {
		if a != "ed25519" && a != "sm2" || s.Socket == "" {
			return invalid("algorithms", "algorithms %.20q: want ed25519, sm2 or both, and a socket", a)
		}
	}
	return nil
}
