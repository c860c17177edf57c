CREATE INDEX dispatch_tenant ON outbox.dispatch_outbox (tenant_id, seq) WHERE tenant_id IS NOT NULL;
