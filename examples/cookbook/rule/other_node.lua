-- A rerun avoids the nodes of its last attempt, as long as others have room.
rowel.rule {
  prefer = function(job, node)
    if rowel.has(job.earlier_nodes, node.name) then return -1 end
  end,
}
