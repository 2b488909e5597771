package agent

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"dengbei/chunkstore/chunktest"
)

// envMySQL names the directory with MySQL's own mysqld, mysql and mysqldump. Debian has MariaDB only.
const envMySQL = "DENGBEI_MYSQL_BIN"

// serverDir returns a directory for a server, and the user to run it as: servers refuse to run as root.
func serverDir(t *testing.T) (string, *syscall.SysProcAttr) {
	t.Helper()
	dir, err := os.MkdirTemp("", "dengbei-db-") // a socket's path must be short
	chunktest.Must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	as := &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if os.Getuid() == 0 {
		const nobody = 65534
		as.Credential = &syscall.Credential{Uid: nobody, Gid: nobody}
		chunktest.Must(t, os.Chown(dir, nobody, nobody))
	}
	return dir, as
}

// serve runs setup, starts server until the test ends, and waits for ready to succeed.
func serve(t *testing.T, dir string, as *syscall.SysProcAttr, stop os.Signal, setup, server, ready []string) {
	t.Helper()
	command := func(args []string) *exec.Cmd {
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Dir, cmd.SysProcAttr, cmd.Env = dir, as, append(os.Environ(), "TMPDIR="+dir)
		return cmd
	}
	chunktest.Run(t, command(setup))
	cmd := command(server)
	chunktest.Must(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Signal(stop)
		_ = cmd.Wait()
	})
	for deadline := time.Now().Add(2 * time.Minute); exec.Command(ready[0], ready[1:]...).Run() != nil; time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("%s does not answer", server[0])
		}
	}
}

// mysqlServer is a MariaDB or MySQL server on a private socket.
type mysqlServer struct {
	socket  string
	mariaDB bool
	made    int
}

// onMySQLServers runs test on MariaDB, and on MySQL with GTIDs.
func onMySQLServers(t *testing.T, test func(*testing.T, *mysqlServer)) {
	start := func(t *testing.T, s *mysqlServer, setup []string, server ...string) {
		dir, as := serverDir(t)
		s.socket = filepath.Join(dir, "s")
		data := "--datadir=" + filepath.Join(dir, "data")
		server = append(server, data, "--socket="+s.socket, "--skip-networking", "--pid-file="+filepath.Join(dir, "pid"), "--local-infile=1")
		serve(t, dir, as, os.Kill, append(setup, data), server, []string{"mysql", "--no-defaults", "--socket=" + s.socket, "--user=root", "--execute=SELECT 1"})
		test(t, s)
	}
	t.Run("MariaDB", func(t *testing.T) {
		if _, err := exec.LookPath("mariadbd"); err != nil {
			t.Skip("MariaDB is not installed (Debian: mariadb-server)")
		}
		start(t, &mysqlServer{mariaDB: true}, []string{"mariadb-install-db", "--no-defaults", "--auth-root-authentication-method=normal", "--skip-test-db"},
			"mariadbd", "--no-defaults")
	})
	t.Run("MySQL", func(t *testing.T) {
		if os.Getenv(envMySQL) == "" {
			t.Skipf("set %s to the directory of MySQL's programs", envMySQL)
		}
		t.Setenv("PATH", os.Getenv(envMySQL)+":"+os.Getenv("PATH"))
		start(t, &mysqlServer{}, []string{"mysqld", "--no-defaults", "--initialize-insecure"},
			"mysqld", "--no-defaults", "--mysqlx=OFF", "--gtid-mode=ON", "--enforce-gtid-consistency=ON")
	})
}

func (s *mysqlServer) sql(t *testing.T, database, text string) string {
	t.Helper()
	cmd := exec.Command("mysql", "--no-defaults", "--socket="+s.socket, "--user=root", "--default-character-set=utf8mb4", "--comments", "-N", cmp.Or(database, "mysql"))
	cmd.Stdin = strings.NewReader(text)
	return chunktest.Run(t, cmd)
}

// as returns the job of a database for an account.
func (s *mysqlServer) as(t *testing.T, user, database string) Job {
	options := filepath.Join(t.TempDir(), "my.cnf")
	put(t, options, fmt.Sprintf("[client]\nsocket=%s\nuser=%s\n", s.socket, user))
	return Job{MySQL: &MySQL{Database: database, Options: options}}
}

// database makes a new database, runs text in it and returns its job.
func (s *mysqlServer) database(t *testing.T, text string) Job {
	t.Helper()
	s.made++
	name := fmt.Sprintf("民政_%d", s.made)
	s.sql(t, "", "CREATE DATABASE "+name)
	s.sql(t, name, text)
	return s.as(t, "root", name)
}

// postgresServer is a PostgreSQL cluster on a private socket. The role "guarded" needs a password.
type postgresServer struct {
	socket string
	made   int
}

func startPostgres(t *testing.T) *postgresServer {
	t.Helper()
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb")
	if len(found) == 0 {
		t.Skip("PostgreSQL is not installed (Debian: postgresql)")
	}
	bin := filepath.Dir(found[len(found)-1])
	dir, as := serverDir(t)
	data, hba := filepath.Join(dir, "data"), filepath.Join(dir, "hba.conf")
	put(t, hba, "local all guarded scram-sha-256\nlocal all all trust\n")
	serve(t, dir, as, syscall.SIGQUIT,
		[]string{filepath.Join(bin, "initdb"), "-D", data, "-U", "archive", "-E", "UTF8", "--locale=C", "--no-sync"},
		[]string{filepath.Join(bin, "postgres"), "-D", data, "-k", dir, "-c", "listen_addresses=", "-c", "fsync=off", "-c", "hba_file=" + hba},
		[]string{filepath.Join(bin, "pg_isready"), "-h", dir})
	return &postgresServer{socket: dir}
}

func (s *postgresServer) connect(database string) string {
	return fmt.Sprintf("host=%s user=archive dbname=%s keepalives=1", s.socket, database)
}

func (s *postgresServer) sql(t *testing.T, connect, text string) string {
	t.Helper()
	cmd := exec.Command("psql", "-XAtq", "-v", "ON_ERROR_STOP=1", "-d", connect)
	cmd.Stdin, cmd.Env = strings.NewReader(text), append(os.Environ(), "PGCLIENTENCODING=UTF8", "PGTZ=UTC")
	return chunktest.Run(t, cmd)
}

// database makes a new database with the given settings and returns its job.
func (s *postgresServer) database(t *testing.T, encoding string, settings ...string) Job {
	t.Helper()
	s.made++
	name := fmt.Sprintf("d%d", s.made)
	text := fmt.Sprintf("CREATE DATABASE %s TEMPLATE template0 ENCODING '%s';", name, encoding)
	for _, setting := range settings {
		text += fmt.Sprintf("ALTER DATABASE %s SET %s;", name, setting)
	}
	s.sql(t, s.connect("postgres"), text)
	return Job{Postgres: &Postgres{Connect: s.connect(name)}}
}
