create table if not exists distributed_lock_fence (
	lock_id varchar(64) character set ascii not null primary key,
	holder bigint not null,
	token bigint not null,
	used_at bigint not null,
	index distributed_lock_fence_used_at (used_at)
) engine = InnoDB;
