partition "down" {
  state           = "down"
  mem_per_cpu_mib = 500
  tier            = 1
  priority        = 1
  preempt         = "requeue"
}

partition "main" {
  default         = true
  max_time        = "10m"
  mem_per_cpu_mib = 500
  tier            = 2
  priority        = 1
}

partition "short" {
  nodes           = "n[0-3]"
  max_time        = "1m"
  mem_per_cpu_mib = 500
  tier            = 2
  priority        = 2
}

partition "spare" {
  nodes           = "n[4-7]"
  max_time        = "10m"
  mem_per_cpu_mib = 500
  tier            = 1
  priority        = 1
  preempt         = "requeue"
}

qos "fast" {
  priority = 10
  limits {
    per_user {
      cpus = 12
    }
  }
  overrides_accounts = true
  description        = "fast"
}

qos "free" {
  overrides_accounts = true
  description        = "free"
}

qos "normal" {
  overrides_accounts = true
  description        = "Normal QOS default"
  deny_on_limit      = true
}

qos "part" {
  overrides_accounts = true
  description        = "part"
  deny_on_limit      = true
}

account "biology" {
  parent       = "root"
  description  = "biology"
  organization = "biology"
}

account "guests" {
  parent = "root"
  limits {
    group {
      cpus = 24
    }
  }
  description  = "guests"
  organization = "guests"
}

account "lab" {
  parent       = "root"
  description  = "lab"
  organization = "lab"
}

account "physics" {
  parent       = "root"
  shares       = 3
  description  = "physics"
  organization = "physics"
}

account "root" {
  qos = ["fast", "free", "normal"]
}

user "ann" {
  account "lab" {
  }
  account "physics" {
  }
}

user "bob" {
  account "lab" {
  }
  account "biology" {
  }
}

user "cy" {
  account "guests" {
  }
  account "biology" {
  }
}

user "root" {
  account "root" {
  }
}

node "n6" {
  features = ["fast"]
}

node "n7" {
  features = ["fast"]
}

priority {
  age        = 10000
  fair_share = 10000
  partition  = 2000
  qos        = 4000
  max_age    = "20m"
}

jobs {
  requeue          = true
  whole_cores      = false
  count_memory     = true
  exclusive_memory = false
  default_memory {
    per_cpu_mib = 500
  }
  deny_on_limit = false
}

plugin "budget" {
  version = "0.3.1"
  config = {
    period = "never"
  }
  grants = ["action:allow"]
}

slurm {
  strict                     = true
  mpi_default                = "none"
  cluster_name               = "site"
  propagate_limits           = "ALL"
  root_tokens_act_for_others = true
}

lost_hardware {
  drain = false
}

fallback_qos = "normal"

first_job_id = 69000000
