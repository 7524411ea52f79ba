// Command fakesacct prints a synthetic accounting for the queries of "rowel import slurm --only history".
//
// FAKE_JOBS jobs with one batch step each end evenly over the 360 days before the Unix time FAKE_END. While the file
// FAKE_PAUSE exists, a query for the older half of them creates FAKE_PAUSE.reached and waits.
package main

import (
	"bufio"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	span   = 360 * 24 * 60 * 60
	fields = `JobID JobIDRaw JobName User UID GID Account Partition QOS State ExitCode Reason Priority Submit Eligible Start End
		Suspended Timelimit NTasks Comment AdminComment WorkDir AllocTRES AssocID DBIndex SubmitLine TotalCPU UserCPU SystemCPU
		NodeList NNodes AllocCPUS ReqTRES ReqCPUS ReqMem DerivedExitCode Flags Layout TRESUsageInAve TRESUsageInTot TRESUsageInMax
		TRESUsageInMaxNode TRESUsageInMaxTask TRESUsageInMin TRESUsageInMinNode TRESUsageInMinTask TRESUsageOutAve TRESUsageOutTot
		TRESUsageOutMax TRESUsageOutMaxNode TRESUsageOutMaxTask TRESUsageOutMin TRESUsageOutMinNode TRESUsageOutMinTask`
)

var jobs, last = number(os.Getenv("FAKE_JOBS")), number(os.Getenv("FAKE_END"))

func number(text string) int {
	n, _ := strconv.Atoi(text)
	return n
}

func end(id int) int { return last - (jobs-id)*span/jobs }

// random returns a number below n that depends only on the job and on n.
func random(id, n int) int {
	x := uint64(id)*0x9e3779b97f4a7c15 + uint64(n)
	x = (x ^ x>>31) * 0xbf58476d1ce4e5b9
	return int((x ^ x>>29) % uint64(n))
}

func cell(field string, id int, step bool) string {
	itoa := strconv.Itoa
	either := func(ofJob, ofStep string) string {
		if step {
			return ofStep
		}
		return ofJob
	}
	user, cpus, start := random(id, 200), 1<<random(id, 6), end(id)-random(id, 7200)
	if usage, found := strings.CutPrefix(field, "TRESUsage"); found {
		switch node := "n" + itoa(random(id, 1000)); {
		case !step:
			return ""
		case strings.HasSuffix(usage, "Node"):
			return "cpu=" + node + ",energy=" + node + ",fs/disk=" + node + ",mem=" + node + ",pages=" + node + ",vmem=" + node
		case strings.HasSuffix(usage, "Task"):
			return "cpu=00:00:00,fs/disk=0,mem=0,pages=0,vmem=0"
		case strings.HasPrefix(usage, "Out"):
			return "energy=0,fs/disk=" + itoa(random(id, 1<<29))
		}
		return "cpu=00:10:00,energy=0,fs/disk=" + itoa(random(id, 1<<30)) + ",mem=" + itoa(random(id, 1<<20)<<12) +
			",pages=0,vmem=" + itoa(random(id, 1<<21)<<12)
	}
	switch field {
	case "JobID", "JobIDRaw":
		return itoa(id) + either("", ".batch")
	case "JobName":
		return either("run|"+itoa(random(id, 10_000)), "batch")
	case "User":
		return either("user"+itoa(user), "")
	case "UID", "GID", "AssocID":
		return itoa(5000 + user)
	case "Account":
		return "lab" + itoa(user%20)
	case "Submit", "Eligible":
		return itoa(start - random(id, 3600))
	case "Start":
		return itoa(start)
	case "End":
		return itoa(end(id))
	case "Priority", "DBIndex":
		return itoa(id + random(id, 50_000))
	case "WorkDir":
		return "/home/user" + itoa(user) + "/project" + itoa(random(id, 9))
	case "SubmitLine":
		return either("sbatch -n "+itoa(cpus)+" run"+itoa(random(id, 10_000))+".sh", "")
	case "AllocTRES", "ReqTRES":
		return "billing=" + itoa(cpus) + ",cpu=" + itoa(cpus) + ",mem=" + itoa(2000*cpus) + "M,node=1"
	case "AllocCPUS", "ReqCPUS":
		return itoa(cpus)
	case "ReqMem":
		return itoa(2000*cpus) + "M"
	case "TotalCPU", "UserCPU":
		return itoa(10+random(id, 49)) + ":30." + itoa(100+random(id, 900))
	case "NodeList":
		return "n" + itoa(random(id, 1000))
	}
	return constants[field]
}

var constants = map[string]string{
	"Partition": "main", "QOS": "normal", "State": "COMPLETED", "ExitCode": "0:0", "DerivedExitCode": "0:0", "Reason": "None",
	"Suspended": "00:00:00", "SystemCPU": "00:00:00", "Timelimit": "02:00:00", "NTasks": "1", "NNodes": "1", "Flags": "SchedMain",
}

func selected(options map[string]string) (ids []int) {
	if list, found := options["jobs"]; found {
		for id := range strings.SplitSeq(list, ",") {
			ids = append(ids, number(id))
		}
		return ids
	}
	since, _ := time.Parse("2006-01-02T15:04:05", options["starttime"])
	until, _ := time.Parse("2006-01-02T15:04:05", options["endtime"])
	for id := max(jobs-(last-int(since.Unix())+1)*jobs/span-1, 1); id <= jobs && end(id) <= int(until.Unix()); id++ {
		if end(id) >= int(since.Unix()) {
			ids = append(ids, id)
		}
	}
	return ids
}

func pause(file string) {
	for _, err := os.Stat(file); err == nil; _, err = os.Stat(file) {
		_ = os.WriteFile(file+".reached", nil, 0o600) // the test times out without it
		time.Sleep(20 * time.Millisecond)
	}
}

func main() {
	options := map[string]string{}
	for _, arg := range os.Args[1:] {
		name, value, _ := strings.Cut(strings.TrimPrefix(arg, "--"), "=")
		options[name] = value
	}
	given := func(name string) bool {
		_, found := options[name]
		return found
	}
	out := bufio.NewWriterSize(os.Stdout, 64<<10)
	defer out.Flush()
	switch {
	case given("helpformat"):
		fmt.Fprintln(out, fields)
	case given("version"):
		fmt.Fprintln(out, "slurm 24.11.0")
	case given("batch-script"):
		for _, id := range selected(options) {
			fmt.Fprintf(out, "Batch Script for %d\n%s\n#!/bin/sh\necho %d\n", id, strings.Repeat("-", 80), id%7)
		}
	case given("format"):
		ids, format, delimiter := selected(options), strings.Split(options["format"], ","), options["delimiter"]
		if given("jobs") && slices.Max(ids) < jobs/2 {
			pause(os.Getenv("FAKE_PAUSE"))
		}
		rows := []bool{false, true}
		if given("allocations") {
			rows = rows[:1]
		}
		for _, id := range ids {
			for _, step := range rows {
				for _, field := range format {
					out.WriteString(cell(field, id, step))
					out.WriteString(delimiter)
				}
				out.WriteByte('\n')
			}
		}
	}
}
