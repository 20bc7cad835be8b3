subdir('backup')
subdir('cli')
subdir('coterie')
subdir('cluster_admin')
