package datadir

import (
	"fmt"
	"os"
	"path/filepath"

	"dengbei/node/config"
	"dengbei/node/durable"
)

// WriteFile replaces the file at path with data, which only this user may read; the directory is made if there is none. On nil
// it survives power loss, on an error the old file stands.
func WriteFile(path string, data []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return durable.WriteFile(path, data, 0o600, true)
}

// CredentialsDir holds the credentials of the node and of its first officers.
func CredentialsDir(cfg config.Config) string { return Credentials.Path(cfg) }

// TablesDir holds the index tables of repositories.
func TablesDir(cfg config.Config) string { return Tables.Path(cfg) }

// RepositoryPasswordPath is the file with the password of one of this centre's repositories.
func RepositoryPasswordPath(cfg config.Config, id string) string {
	return filepath.Join(cfg.Path("keys"), "repository-"+id+".password")
}

// EscrowedFile lists what is in escrow: repositories, whose passwords are, and recipients of sealing keys. It holds no secret.
func EscrowedFile(cfg config.Config) durable.JSONFile[[]string] {
	return durable.JSONFile[[]string]{Path: Escrowed.Path(cfg), MakeDir: true}
}
