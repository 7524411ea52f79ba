// Package differential compares Rowel's scheduling decisions with Slurm's. From a seed it writes a site and a series of
// commands, plays them on Slurm with slurmdbd, imports the site into Rowel, and plays them there. "make
// test-differential" does that for many seeds; "make test-all" replays the recordings in testdata without Slurm. The tests
// need root, because each cluster runs real daemons in namespaces of its own.
package differential
