package config

// Import is the settings of imports of existing holdings.
type Import struct {
	// Folders are the directories in and below which a custodian may choose files and catalogues. None by default. The data directory and the
	// volumes are never read. Relative paths are relative to the configuration file's directory.
	Folders []string `yaml:"folders" is:"path"`
}
