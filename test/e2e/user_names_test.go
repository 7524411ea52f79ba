package e2e

import (
	"fmt"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

// spellingSite is a cluster on a directoryHost.
type spellingSite struct {
	*directoryHost
	controller   *process
	ann, bob, cy string // the name service's spellings
}

func TestUserIsOneUserUnderEverySpelling(t *testing.T) {
	t.Parallel()
	const qualified = "domain_resolution_order = ad.test\n"
	for name, style := range map[string]struct{ settings, format string }{
		"short":     {format: "%s"},
		"qualified": {settings: qualified, format: "%s@ad.test"},
		"backslash": {
			settings: qualified + `full_name_format = %2$s\%1$s` + "\n" + `re_expression = ^((?P<domain>[^\\]+)\\)?(?P<name>[^@\\]+)(@ad\.test)?$`,
			format:   `ad.test\%s`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := &spellingSite{
				directoryHost: newDirectoryHost(t, style.settings),
				ann:           fmt.Sprintf(style.format, "Ann.Lee"),
				bob:           fmt.Sprintf(style.format, "bob"),
				cy:            fmt.Sprintf(style.format, "Cy Young"),
			}
			s.prints(annUID, "id -un", s.ann)
			s.startCluster(t)
			s.checkAssociations()
			s.checkHistoryAndMail()
			s.checkFilters()
			s.checkRoles()
			s.checkAccessLists()
			s.checkFile()
			s.checkSimilarNames()
			s.checkWeb()
			s.checkOutage()
			s.checkEarlierSpelling()
		})
	}
}

// spellingJob submits a job, and takes more options.
const spellingJob = "rowel sbatch --parsable -t1 --mem=64 -o /dev/null --wrap 'sleep 1' "

func (s *spellingSite) startCluster(t *testing.T) {
	dir, secure := t.TempDir(), newAuthority(t)
	mail := writeFile(t, dir, "mail", "#!/bin/bash\necho \"${!#}\" >>/run/recipients\n", 0o755)
	const data = "/var/lib/rowel" // where commands find the socket
	s.shell(0, fmt.Sprintf("mkdir %s; ln -s %s/cache %[1]s", data, dir))
	lendMachineCode(t, dir)
	text := fmt.Sprintf("name = \"ctl\"\ndata_dir = %q\n%s\n", data, secure.settings("controller", "ctl"))
	text += "api { listen = \"127.0.0.1:6817\" }\nraft { listen = \"127.0.0.1:6818\" }\n"
	text += fmt.Sprintf("mail { program = %q }\n", mail)
	s.controller = s.daemon(rowel, "controller", "-config", writeFile(t, dir, "ctl.hcl", text, 0o644))
	s.await("rowel sinfo")
	text = "name = \"n1\"\ndata_dir = \"/var/lib/n1\"\n" + secure.settings("agent", "n1")
	text += "\nagent {\ncontrollers = [\"127.0.0.1:6817\"]\ncontrol_groups = \"off\"\nsocket = \"none\"\n}\n"
	s.daemon(rowel, "agent", "-config", writeFile(t, dir, "n1.hcl", text, 0o644))
	s.await("rowel scontrol show node n1")
}

func (s *spellingSite) checkAssociations() {
	s.shell(0, "rowel sacctmgr -i add account lab,other")
	s.shell(0, "rowel sacctmgr -i add user 'ann.lee,BOB@ad.test,cy young,No.Such' account=lab")
	s.shell(0, "rowel sacctmgr -i add user ANN.LEE@ad.test account=other")
	s.shell(0, "rowel sacctmgr -i modify user ann.lee@ad.test set MaxJobs=7")
	const show = "rowel sacctmgr -nP show association format=User,Account,MaxJobs user="
	s.prints(0, show+"ann.LEE", s.ann+"|lab|7 "+s.ann+"|other|7")
	s.prints(0, show+"'CY YOUNG'", s.cy+"|lab|")
	s.prints(0, show+"No.Such", "no.such|lab|")
	s.shell(0, "rowel sacctmgr -i delete user ann.lee account=other")
	s.shell(0, `printf '%s\n' "Cluster - rowel" "Parent - lab" "User - 'ann.lee@ad.test':MaxJobs=8" >/run/dump`)
	s.shell(0, "rowel sacctmgr -i load /run/dump")
	s.prints(0, show+"ann.lee@ad.test", s.ann+"|lab|8")
	s.prints(0, "rowel sshare -nPU -o User -u ann.lee", s.ann)
	s.shell(0, "rowel shares -u ann.lee | grep Ann.Lee")
	s.shell(0, "rowel scontrol show assoc_mgr flags=users users=ann.lee@ad.test | grep Ann.Lee")
}

func (s *spellingSite) checkHistoryAndMail() {
	s.shell(annUID, spellingJob+"--wait --mail-type=END")
	s.shell(cyUID, spellingJob+"--wait")
	s.prints(cyUID, "rowel sacct -nPX -o User", s.cy)
	s.prints(0, "rowel sacct -nPX -o User -u ann.lee", s.ann)
	s.prints(0, "rowel sacct -nPX -o User -u ann.lee,0", s.ann)
	s.prints(0, "rowel sreport -nP -t seconds user top start=now-1days end=now+1days users=ann.lee@ad.test format=Login", s.ann)
	s.await("test -s /run/recipients")
	s.prints(0, "cat /run/recipients", s.ann)
}

func (s *spellingSite) checkFilters() {
	id := s.shell(annUID, spellingJob+"--begin=now+1hour -J first")
	s.prints(annUID, "rowel squeue -h -o%u --me", s.ann)
	s.prints(0, "rowel squeue -h -o%i -u ann.lee", id)
	s.prints(0, "rowel squeue -h -o%i -u ann.lee,0", id)
	s.prints(0, "rowel squeue -h -u BOB,no.such", "")
	s.prints(0, "rowel squeue -h -u nosuchuser", "squeue: error: Invalid user: nosuchuser")
	s.shell(0, "rowel scontrol update JobName=first UserID=ann.lee Comment=found")
	s.prints(0, "rowel squeue -h -o%k", "found")
	s.prints(0, "rowel scancel -u ann.lee,0; rowel squeue -h", "")
	s.shell(annUID, spellingJob+"--hold")
	s.prints(0, "rowel scancel -u ann.lee; rowel squeue -h", "")
}

func (s *spellingSite) checkRoles() {
	for grant, revoke := range map[string]string{
		"add coordinator account=lab names=BOB":   "delete coordinator account=lab names=Bob@ad.test",
		"modify user BOB set AdminLevel=Operator": "modify user Bob@ad.test set AdminLevel=None",
	} {
		id := s.shell(annUID, spellingJob+"--hold")
		s.shell(0, "rowel sacctmgr -i "+grant)
		s.shell(bobUID, "rowel hold "+id)
		s.shell(0, "rowel sacctmgr -i "+revoke)
		s.shell(bobUID, "! rowel cancel "+id)
		s.shell(annUID, "rowel cancel "+id)
	}
}

func (s *spellingSite) checkAccessLists() {
	s.shell(0, "rowel scontrol create reservation=r StartTime=now Duration=60 Nodes=n1 Users=ann.lee")
	s.shell(annUID, spellingJob+"--wait --reservation=r")
	s.shell(0, "rowel scontrol update reservation=r Users+=BOB")
	s.shell(0, "rowel scontrol update reservation=r Users-=ANN.LEE")
	s.prints(0, "rowel scontrol show reservation | grep -o 'Users=[^ ]*'", "Users="+s.bob)
	s.shell(0, "rowel scontrol delete reservation=r")

	s.shell(0, "rowel scontrol create partition=p Nodes=n1 DenyUsers=ann.lee")
	s.shell(annUID, "! "+spellingJob+"-p p")
	s.shell(0, "rowel scontrol update partition=p DenyUsers-=ANN.LEE")
	s.shell(annUID, spellingJob+"-p p --wait")
}

func (s *spellingSite) checkFile() {
	s.shell(0, `rowel export | sed 's/^user .*Ann.Lee.*/user "ANN.LEE" {/' >/run/spec.hcl; rowel apply --yes /run/spec.hcl`)
	s.shell(0, "rowel export | tee /run/export.hcl | grep -A1 user_aliases | grep ANN.LEE")
	for _, file := range []string{"/run/spec.hcl", "/run/export.hcl"} {
		s.shell(0, "rowel apply --yes "+file+"; rowel export | diff - /run/export.hcl")
	}
}

func (s *spellingSite) checkSimilarNames() {
	s.shell(0, `rowel sacctmgr -i add user "Twin,O'Lee" account=lab; rowel sacctmgr -i add user twin account=lab`)
	s.shell(0, "rowel sacctmgr -i modify user twin set MaxJobs=3; rowel sacctmgr -i delete user twin")
	s.shell(0, "rowel sacctmgr dump rowel file=/run/all; rowel sacctmgr -i load /run/all || true")
	s.prints(0, "rowel sacctmgr -nP show association format=User,MaxJobs | grep -i '^twin\\|^o.*lee'", "O'Lee| Twin|")
}

func (s *spellingSite) checkWeb() {
	testenv.Program(s.t, "curl", "curl")
	s.shell(0, "rowel sacctmgr -i modify user BOB set AdminLevel=Administrator")
	s.daemon(rowel, "web")
	s.await(": </dev/tcp/127.0.0.1/6820")
	const curl = `export $(rowel scontrol token); site=http://127.0.0.1:6820; db=$site/slurmdb/v0.0.42
curl -sSL --fail-with-body -H "X-SLURM-USER-TOKEN: $SLURM_JWT" `
	s.shell(bobUID, curl+`$db/associations --json '{"associations": [{"account": "other", "user": "ann.lee@ad.test"}]}'`)
	const members = "rowel sacctmgr -nP show association account=other format=User"
	s.prints(0, members, s.ann)
	s.shell(bobUID, curl+`-X DELETE "$db/association?account=other&user=ann.lee@ad.test"`)
	s.prints(0, members, "")
	s.shell(annUID, curl+`-H "X-SLURM-USER-NAME: ann.lee" $db/jobs?users=ann.lee | grep job_id`)

	id := s.shell(annUID, spellingJob+"--hold -J in-console")
	s.shell(bobUID, curl+`-b "" "$site/login?token=$(rowel token create)&next=/jobs%3Fuser=ann.lee" | grep in-console`)
	s.shell(0, "rowel cancel "+id)
}

// checkOutage also adds a user whose spelling cannot be resolved, and so is stored as 0.6.0 stored it.
func (s *spellingSite) checkOutage() {
	id := s.shell(annUID, spellingJob+"--hold")
	s.sssd.stop()
	s.shell(0, "! getent passwd ann.lee")
	s.prints(annUID, "rowel squeue -h -o%i -u ann.lee", id)
	s.shell(annUID, "rowel scancel "+id)
	s.shell(0, "rowel sacctmgr -i modify user ann.lee set MaxJobs=9")
	s.shell(0, "rowel sacctmgr -i add user Dee account=lab")
	s.startSSSD()
}

func (s *spellingSite) checkEarlierSpelling() {
	eventually(s.t, hangTimeout, "the user of the earlier block submits", func() bool {
		_, err := s.try(deeUID, spellingJob+"--hold")
		return err == nil
	})
	s.prints(deeUID, "rowel squeue -h -o%u --me", "dee")
	s.prints(deeUID, "rowel squeue -h -o%u --notme", "")
	s.shell(0, "rowel sacctmgr -i add user DEE@ad.test account=other")
	s.prints(deeUID, "rowel sshare -nPU -o Account,User", "lab|dee other|dee")
	s.shell(deeUID, "rowel scrontab -r")
	s.prints(deeUID, "rowel scancel --me; rowel squeue -h", "")
}
