//! A map whose clones share their unchanged parts, so that a copy of a disk costs little however large the disk is.
//!
//! It is a radix tree. A change copies the nodes on the path to its key, and each node caches its hash.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::RangeInclusive;
use std::sync::{Arc, OnceLock};

/// Each level of the tree stands for this many bits of a key.
const LEVEL_BITS: u32 = 5;

/// A copy-on-write map from numbers to values that are cheap to clone.
#[derive(Debug, Clone)]
pub(crate) struct SharedMap<V> {
    root: Arc<Node<V>>,
}

/// A leaf has only values, and any other node only children. Only the root may be empty.
#[derive(Debug, Clone)]
struct Node<V> {
    /// How many low bits of a key are left to the levels below. Zero for a leaf.
    shift: u32,
    /// By `key >> shift`.
    children: BTreeMap<u64, Arc<Self>>,
    values: BTreeMap<u64, V>,
    /// Number of values in the subtree.
    len: u64,
    hash: OnceLock<u64>,
}

/// A value that contributes to the hash of a [`SharedMap`].
pub(crate) trait ContentHash {
    /// `None` if the value is equivalent to a missing one.
    fn content_hash(&self) -> Option<u64>;
}

impl<V> Default for SharedMap<V> {
    fn default() -> Self {
        Self { root: Arc::new(Node::empty(0)) }
    }
}

impl<V: Clone> SharedMap<V> {
    pub(crate) fn len(&self) -> u64 {
        self.root.len
    }

    pub(crate) fn get(&self, key: u64) -> Option<&V> {
        let mut node = &self.root;
        while 0 < node.shift {
            node = node.children.get(&(key >> node.shift))?;
        }
        node.values.get(&key)
    }

    pub(crate) fn get_mut(&mut self, key: u64) -> Option<&mut V> {
        let mut node = to_change(&mut self.root);
        while 0 < node.shift {
            node = to_change(node.children.get_mut(&(key >> node.shift))?);
        }
        node.values.get_mut(&key)
    }

    /// Inserts or removes a value, and returns the previous one.
    pub(crate) fn set(&mut self, key: u64, value: Option<V>) -> Option<V> {
        while key >> self.root.shift >> LEVEL_BITS != 0 {
            self.add_level();
        }
        to_change(&mut self.root).set(key, value)
    }

    /// Takes the values of these `keys` from `other`, and removes those that it lacks. Whole subtrees are shared, not copied.
    pub(crate) fn splice(&mut self, keys: &RangeInclusive<u64>, other: &Self) {
        let mut other = other.clone();
        while self.root.shift < other.root.shift {
            self.add_level();
        }
        while other.root.shift < self.root.shift {
            other.add_level();
        }
        to_change(&mut self.root).splice(keys, &other.root);
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (u64, &V)> {
        self.range(0..=u64::MAX)
    }

    pub(crate) fn range(&self, keys: RangeInclusive<u64>) -> impl Iterator<Item = (u64, &V)> {
        let mut leaves = Vec::new();
        self.root.find_leaves(&keys, &mut leaves);
        leaves
            .into_iter()
            .flat_map(move |leaf| leaf.values.range(keys.clone()))
            .map(|(key, value)| (*key, value))
    }

    /// The keys of both maps, except for those in nodes that they share.
    pub(crate) fn unshared_keys(&self, other: &Self) -> BTreeSet<u64> {
        let shift = self.root.shift.max(other.root.shift);
        let [ours, theirs] = [self, other].map(|map| {
            let mut map = map.clone();
            while map.root.shift < shift {
                map.add_level();
            }
            map.root
        });
        let mut keys = BTreeSet::new();
        find_unshared(&ours, Some(&theirs), &mut keys);
        find_unshared(&theirs, Some(&ours), &mut keys);
        keys
    }

    fn add_level(&mut self) {
        let mut root = Node::empty(self.root.shift + LEVEL_BITS);
        if !self.root.is_empty() {
            root.children.insert(0, Arc::clone(&self.root));
            root.len = self.root.len;
        }
        self.root = Arc::new(root);
    }
}

impl<V: ContentHash> SharedMap<V> {
    /// A hash of all keys and values, whatever the height of the tree. Only nodes that have changed are read again.
    pub(crate) fn content_hash(&self) -> u64 {
        self.root.content_hash()
    }
}

impl<V> Node<V> {
    const fn empty(shift: u32) -> Self {
        Self { shift, children: BTreeMap::new(), values: BTreeMap::new(), len: 0, hash: OnceLock::new() }
    }

    fn is_empty(&self) -> bool {
        self.children.is_empty() && self.values.is_empty()
    }

    fn find_leaves<'a>(&'a self, keys: &RangeInclusive<u64>, leaves: &mut Vec<&'a Self>) {
        if self.shift == 0 {
            return leaves.push(self);
        }
        for (_, child) in self.children.range(keys.start() >> self.shift..=keys.end() >> self.shift) {
            child.find_leaves(keys, leaves);
        }
    }
}

impl<V: Clone> Node<V> {
    fn set(&mut self, key: u64, value: Option<V>) -> Option<V> {
        self.len += u64::from(value.is_some());
        let before = match value {
            _ if 0 < self.shift => self.change_child(key >> self.shift, |child| child.set(key, value)),
            Some(value) => self.values.insert(key, value),
            None => self.values.remove(&key),
        };
        self.len -= u64::from(before.is_some());
        before
    }

    /// `other` is at the same position of another tree.
    fn splice(&mut self, keys: &RangeInclusive<u64>, other: &Self) {
        if self.shift == 0 {
            self.values.retain(|key, _| !keys.contains(key));
            self.values.extend(other.values.range(keys.clone()).map(|(key, value)| (*key, value.clone())));
            self.len = self.values.len() as u64;
            return;
        }
        let affected = keys.start() >> self.shift..=keys.end() >> self.shift;
        let both = self.children.range(affected.clone()).chain(other.children.range(affected));
        let slots: BTreeSet<u64> = both.map(|(slot, _)| *slot).collect();
        let empty = Self::empty(self.shift - LEVEL_BITS);
        for slot in slots {
            let first = slot << self.shift;
            let is_covered = keys.contains(&first) && keys.contains(&(first | ((1 << self.shift) - 1)));
            match other.children.get(&slot) {
                Some(theirs) if is_covered => drop(self.children.insert(slot, Arc::clone(theirs))),
                None if is_covered => drop(self.children.remove(&slot)),
                theirs => {
                    self.change_child(slot, |child| child.splice(keys, theirs.map_or(&empty, Arc::as_ref)))
                }
            }
        }
        self.len = self.children.values().map(|child| child.len).sum();
    }

    /// Creates the child if it is missing, and removes it if it ends up empty.
    fn change_child<T>(&mut self, slot: u64, change: impl FnOnce(&mut Self) -> T) -> T {
        let child =
            self.children.entry(slot).or_insert_with(|| Arc::new(Self::empty(self.shift - LEVEL_BITS)));
        let result = change(to_change(child));
        if child.is_empty() {
            self.children.remove(&slot);
        }
        result
    }
}

impl<V: ContentHash> Node<V> {
    fn content_hash(&self) -> u64 {
        *self.hash.get_or_init(|| {
            let values =
                self.values.iter().filter_map(|(key, value)| Some(hash_of(&(key, value.content_hash()?))));
            values.chain(self.children.values().map(|child| child.content_hash())).fold(0, u64::wrapping_add)
        })
    }
}

fn to_change<V: Clone>(node: &mut Arc<Node<V>>) -> &mut Node<V> {
    let node = Arc::make_mut(node);
    node.hash.take();
    node
}

/// Adds the keys below `ours` that are not in a node of `theirs`, which is at the same position of another tree.
fn find_unshared<V>(ours: &Arc<Node<V>>, theirs: Option<&Arc<Node<V>>>, keys: &mut BTreeSet<u64>) {
    if theirs.is_some_and(|theirs| Arc::ptr_eq(ours, theirs)) {
        return;
    }
    keys.extend(ours.values.keys());
    for (slot, child) in &ours.children {
        find_unshared(child, theirs.and_then(|theirs| theirs.children.get(slot)), keys);
    }
}

/// A hash that is the same in every run of one build.
pub(crate) fn hash_of(value: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    impl ContentHash for u8 {
        fn content_hash(&self) -> Option<u64> {
            Some(u64::from(*self))
        }
    }

    #[test]
    fn it_behaves_like_an_ordinary_map_and_leaves_its_clones_alone() {
        let mut rng = fastrand::Rng::with_seed(1);
        let mut map = SharedMap::default();
        let mut plain = BTreeMap::new();
        for step in 0..600 {
            let key = rng.u64(..) >> rng.u32(63_u32.saturating_sub(step / 8)..64);
            let value = (rng.u8(..3) != 0).then(|| rng.u8(..));
            let clone = map.clone();
            let before = match value {
                Some(value) => plain.insert(key, value),
                None => plain.remove(&key),
            };
            assert_eq!(map.set(key, value), before);
            assert_eq!((clone.get(key).copied(), map.get(key).copied()), (before, value));
            assert_eq!(map.content_hash() == clone.content_hash(), before == value);
            assert!(before == value || map.unshared_keys(&clone).contains(&key));
            assert!(
                map.range(key / 2..=key).eq(plain.range(key / 2..=key).map(|(key, value)| (*key, value)))
            );
            assert_eq!(map.len(), plain.len() as u64);
        }
    }

    #[test]
    fn a_splice_takes_exactly_its_range_from_the_other_map() {
        let mut rng = fastrand::Rng::with_seed(1);
        for _ in 0..200 {
            let [mut map, other] = [1, 2].map(|value: u8| {
                let mut map = SharedMap::default();
                let keys_max = 1 << rng.u32(1..13);
                for _ in 0..100 {
                    map.set(rng.u64(..keys_max), Some(value));
                }
                map
            });
            let start = rng.u64(..200);
            let keys = start..=if rng.bool() { u64::MAX } else { start + rng.u64(..2_000) };
            let mut expected = SharedMap::default();
            for (key, value) in
                map.iter().filter(|(key, _)| !keys.contains(key)).chain(other.range(keys.clone()))
            {
                expected.set(key, Some(*value));
            }
            map.splice(&keys, &other);
            assert!(map.iter().eq(expected.iter()));
            assert_eq!((map.len(), map.content_hash()), (expected.len(), expected.content_hash()));
        }
    }

    #[test]
    fn a_change_copies_one_leaf_however_large_the_map_is() {
        let mut map = SharedMap::default();
        for key in 0..10_000 {
            map.set(key, Some(0_u8));
        }
        let clone = map.clone();
        *map.get_mut(5_000).unwrap() = 1;
        assert_eq!(map.unshared_keys(&clone).len(), 1 << LEVEL_BITS);
    }
}
