//go:build install

package systemd

import (
	"path/filepath"
	"regexp"
	"testing"
)

const (
	sameLinks = `rowel slurm-links links; for name in $(ls links); do diff <(readlink links/$name) <(readlink /usr/bin/$name); done`
	noLinks   = `! find /usr/bin -lname '*rowel*' | grep .`
)

// slurmPackage returns the path of the rowel-slurm that was built with a main package.
func slurmPackage(main string) string {
	main = regexp.MustCompile(`rowel_([^/]+)_\w+\.deb$`).ReplaceAllString(main, "rowel-slurm_${1}_all.deb")
	return regexp.MustCompile(`rowel-([^/]+)\.\w+\.rpm$`).ReplaceAllString(main, "rowel-slurm-${1}.noarch.rpm")
}

// copyPackages puts both packages into root's directory bin, and answers apt's questions in advance.
func (m *machine) copyPackages(t *testing.T) {
	for _, path := range []string{*debFile, slurmPackage(*debFile)} {
		m.write(t, "bin/"+filepath.Base(path), readFile(t, path))
	}
	m.write(t, "/etc/apt/apt.conf.d/yes", `APT::Get::Assume-Yes "true";`)
}

func packages(t *testing.T, m *machine) {
	const install, remove = "apt-get install ./bin/rowel-slurm_*.deb\n", "apt-get remove rowel-slurm\n"
	m.sh(t, `cd /usr/share/doc/rowel
		ls -L $(zcat /usr/share/man/man1/rowel* | sed 's/\\-/-/g' | grep -oE 'docs/[a-z/-]+\.md' | sort -u) *.example examples/*`,
		"docs/backup.md", "dashboard.json", "alerts.yaml")
	m.sh(t, install+sameLinks)
	m.sh(t, remove+noLinks)

	m.write(t, "enroot/DEBIAN/control", "Package: enroot\nVersion: 1\nArchitecture: all\nMaintainer: test\nDescription: stand-in\n")
	m.program(t, "enroot/usr/bin/enroot", "echo the real enroot")
	for _, script := range []string{install + "dpkg-deb --build enroot; dpkg -i enroot.deb\n", remove, install} {
		m.sh(t, script+"/usr/bin/enroot", "the real enroot")
	}

	m.sh(t, "systemctl enable --now rowel-backup.timer; systemctl start rowel-backup; apt-get purge rowel\n"+noLinks)
	m.sh(t, "ls /var/backups/rowel/*.backup; ! find /etc/systemd /usr/share/doc -name rowel-backup.timer -o -name rowel | grep .")
}

// tmpfilesCleaning runs systemd's cleaner within a job, with an age that every file has reached.
func tmpfilesCleaning(t *testing.T, m *machine) {
	m.write(t, "/etc/tmpfiles.d/tmp.conf", "d /var/tmp 1777 root root 0\n")
	defer m.sh(t, "rm /etc/tmpfiles.d/tmp.conf")
	m.program(t, "clean", `cd /var/tmp
		kept="$SLURM_TMPDIR rowel-containers-4711/n1/a/layer rowel-images-4711 rowel-private-1-A/0"
		for dir in $kept other; do mkdir -p $dir; touch $dir/file; done
		systemd-tmpfiles --clean --prefix=/var/tmp
		for dir in $kept; do ls $dir/file; done
		test ! -e other/file; rm -r rowel-*-4711 rowel-private-1-A`)
	m.sh(t, "rowel run -- ./clean")
}

func dailyBackup(t *testing.T, m *machine) {
	const (
		dropIn = "/etc/systemd/system/rowel-backup.service.d/override.conf"
		start  = "systemctl daemon-reload; systemctl reset-failed; systemctl start rowel-backup\n"
	)
	m.sh(t, "systemctl is-active rowel-backup.timer") // no command of the installation has named it
	m.sh(t, start+"cd /var/backups/rowel; rowel backup inspect *; stat -c '%a %U' . *", "700 root\n600 root\n")
	m.sh(t, "cd /var/backups/rowel; rm *; touch daily-2020-01-0{1..9}T020000Z.backup by-hand.backup; ls >~/backups")

	for _, setting := range []string{"ReadOnlyPaths=/var/backups", "Environment=BACKUP_KEEP=0", "Environment=BACKUP_KEEP=all"} {
		m.write(t, dropIn, "[Service]\n"+setting+"\n")
		m.fails(t, 1, start)
		m.sh(t, "ls -A /var/backups/rowel | diff backups -")
	}

	m.write(t, dropIn, "[Service]\nEnvironment=\"BACKUP_DIR=/srv/other disk\"\n")
	m.sh(t, start+"rowel backup inspect '/srv/other disk'/*; rm "+dropIn)
	m.sh(t, start+"cd /var/backups/rowel; rowel backup inspect $(ls | tail -n 1); ls; echo $(ls daily-* | wc -l) kept",
		"by-hand.backup\ndaily-2020-01-04T", "\n7 kept")
}
