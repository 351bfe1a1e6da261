package io.distributedlock.recipes.severalids;

record Payment(String id, String reservation) {

}
