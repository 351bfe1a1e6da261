create table if not exists distributed_lock_fence (
	lock_id varchar(64) not null primary key,
	holder bigint not null,
	token bigint not null,
	used_at bigint not null
);
create index if not exists distributed_lock_fence_used_at on distributed_lock_fence (used_at);
