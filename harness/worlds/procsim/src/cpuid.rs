//! The CPU that programs see where the kernel can trap `cpuid`: one core with the features of x86-64-v3, as far as the machine has them.
//!
//! Libraries choose their code by vendor, features and sizes of caches, so a run repeats on another machine only if these are the same. The
//! vendor is AMD, because glibc asks an Intel CPU hundreds of questions at each start of a program, and ignores the features of any other.

use std::arch::x86_64::__cpuid_count;
use std::sync::LazyLock;

use libc::user_regs_struct;
use syscalls::Sysno;

use crate::sys;
use crate::tracee::Call;

pub(crate) const INSTRUCTION: [u8; 2] = [0x0f, 0xa2];

const VENDOR: &[u8; 12] = b"AuthenticAMD";
const BRAND: &str = "Simulated CPU";

/// Family 17h, model 31h.
const SIGNATURE: u32 = 0x0083_0f10;

/// One logical processor with the id 0, and cache lines of 64 bytes.
const TOPOLOGY: u32 = 0x0001_0800;

// The leaves, which `eax` selects.
const VENDOR_LEAF: u32 = 0;
const FEATURES_LEAF: u32 = 1;
const MORE_FEATURES_LEAF: u32 = 7;
const XSAVE_LEAF: u32 = 0xd;
const EXTENDED_LEAF: u32 = 0x8000_0000;
const EXTENDED_FEATURES_LEAF: u32 = 0x8000_0001;
const FIRST_BRAND_LEAF: u32 = 0x8000_0002;
const LAST_BRAND_LEAF: u32 = 0x8000_0004;
const L1_CACHE_LEAF: u32 = 0x8000_0005;
const OTHER_CACHES_LEAF: u32 = 0x8000_0006;
const ADDRESS_SIZES_LEAF: u32 = 0x8000_0008;

/// 32 KiB, 512 KiB and 16 MiB.
const L1_CACHE: u32 = 0x2008_0140;
const L2_CACHE: u32 = 0x0200_6140;
const L3_CACHE: u32 = 0x0080_8140;

/// 48 physical and 48 virtual bits.
const ADDRESS_SIZES: u32 = 0x3030;

/// The features in `edx` that every x86-64 CPU has, from the FPU to SSE2. The auxiliary vector repeats them.
const BASELINE: u32 = 0x078b_fbff;

/// `syscall`, NX and long mode.
const EXTENDED_BASELINE: u32 = 0x2010_0800;

/// The registers of x87, SSE and AVX.
const XSAVE_COMPONENTS: u32 = 0b111;
const AVX_COMPONENT: u32 = 2;

/// `xsave` and signal frames also hold the registers that programs are not told of. These are the sizes with AVX-512 and AMX.
const XSAVE_BYTES_MIN: u32 = 11_008;
const SIGNAL_STACK_BYTES_MIN: u64 = 11_952;

/// The other features, by their names in `/proc/cpuinfo`.
const FEATURES: [(&str, Word, u32); 20] = [
    ("pni", Word::Ecx, 0),
    ("pclmulqdq", Word::Ecx, 1),
    ("ssse3", Word::Ecx, 9),
    ("fma", Word::Ecx, 12),
    ("cx16", Word::Ecx, 13),
    ("sse4_1", Word::Ecx, 19),
    ("sse4_2", Word::Ecx, 20),
    ("movbe", Word::Ecx, 22),
    ("popcnt", Word::Ecx, 23),
    ("aes", Word::Ecx, 25),
    ("xsave", Word::Ecx, 26),
    ("osxsave", Word::Ecx, 27),
    ("avx", Word::Ecx, 28),
    ("f16c", Word::Ecx, 29),
    ("bmi1", Word::MoreEbx, 3),
    ("avx2", Word::MoreEbx, 5),
    ("bmi2", Word::MoreEbx, 8),
    ("lahf_lm", Word::ExtendedEcx, 0),
    ("abm", Word::ExtendedEcx, 5),
    ("rdtscp", Word::ExtendedEdx, 27),
];

/// What programs are told about this machine's CPU. See [`Software`](crate::Software) for which programs.
#[derive(Debug)]
pub struct MaskedCpu {
    features: Vec<(&'static str, Word, u32)>,
    /// The real size of the registers.
    xsave_bytes: u32,
}

/// A register with bits for features.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Word {
    Ecx,
    MoreEbx,
    ExtendedEcx,
    ExtendedEdx,
}

#[derive(Debug, Default)]
struct Answer {
    eax: u32,
    ebx: u32,
    ecx: u32,
    edx: u32,
}

impl MaskedCpu {
    /// `None` if the CPU or the kernel cannot trap `cpuid`.
    pub fn of_machine() -> Option<&'static Self> {
        static CPU: LazyLock<Option<MaskedCpu>> = LazyLock::new(|| {
            let features = FEATURES.into_iter().filter(|(_, word, bit)| word.of_machine() >> bit & 1 == 1);
            let xsave_bytes = __cpuid_count(XSAVE_LEAF, 0).ebx;
            sys::cpuid::can_trap().then(|| MaskedCpu { features: features.collect(), xsave_bytes })
        });
        CPU.as_ref()
    }

    /// The names of its features beyond SSE2.
    pub fn features(&self) -> impl Iterator<Item = &'static str> {
        self.features.iter().map(|(name, ..)| *name)
    }

    /// The size of the real registers. It cannot be hidden, because the stack of a signal handler begins below them.
    pub const fn register_bytes(&self) -> u32 {
        self.xsave_bytes
    }

    /// The call after which `cpuid` traps in a thread and its children, until they start another program.
    pub(crate) fn trap() -> Call {
        Call::new(Sysno::arch_prctl, &[sys::cpuid::ARCH_SET_CPUID, 0])
    }

    /// The value that an entry of the auxiliary vector gets.
    pub(crate) fn auxiliary_value(kind: u64, real: u64) -> u64 {
        match kind {
            libc::AT_HWCAP => BASELINE.into(),
            libc::AT_HWCAP2 => 0,
            libc::AT_MINSIGSTKSZ => real.max(SIGNAL_STACK_BYTES_MIN),
            _ => real,
        }
    }

    /// Carries out the instruction.
    pub(crate) fn emulate(&self, regs: &mut user_regs_struct) {
        let Answer { eax, ebx, ecx, edx } = self.answer(regs.rax as u32, regs.rcx as u32);
        regs.rax = eax.into();
        regs.rbx = ebx.into();
        regs.rcx = ecx.into();
        regs.rdx = edx.into();
        regs.rip += INSTRUCTION.len() as u64;
    }

    fn answer(&self, leaf: u32, subleaf: u32) -> Answer {
        let zeros = Answer::default();
        let vendor = |eax| Answer { eax, ebx: text(VENDOR, 0), edx: text(VENDOR, 1), ecx: text(VENDOR, 2) };
        let xsave_bytes = self.xsave_bytes.max(XSAVE_BYTES_MIN);
        match (leaf, subleaf) {
            (VENDOR_LEAF, _) => vendor(XSAVE_LEAF),
            (FEATURES_LEAF, _) => {
                Answer { eax: SIGNATURE, ebx: TOPOLOGY, ecx: self.bits(Word::Ecx), edx: BASELINE }
            }
            (MORE_FEATURES_LEAF, 0) => Answer { ebx: self.bits(Word::MoreEbx), ..zeros },
            (XSAVE_LEAF, 0) => Answer { eax: XSAVE_COMPONENTS, ebx: xsave_bytes, ecx: xsave_bytes, edx: 0 },
            (XSAVE_LEAF, AVX_COMPONENT) => Answer { eax: 256, ebx: 576, ..zeros },
            (EXTENDED_LEAF, _) => vendor(ADDRESS_SIZES_LEAF),
            (EXTENDED_FEATURES_LEAF, _) => Answer {
                eax: SIGNATURE,
                ebx: 0,
                ecx: self.bits(Word::ExtendedEcx),
                edx: EXTENDED_BASELINE | self.bits(Word::ExtendedEdx),
            },
            (FIRST_BRAND_LEAF..=LAST_BRAND_LEAF, _) => {
                let first = 4 * (leaf - FIRST_BRAND_LEAF) as usize;
                let [eax, ebx, ecx, edx] = [0, 1, 2, 3].map(|index| text(BRAND.as_bytes(), first + index));
                Answer { eax, ebx, ecx, edx }
            }
            (L1_CACHE_LEAF, _) => Answer { ecx: L1_CACHE, edx: L1_CACHE, ..zeros },
            (OTHER_CACHES_LEAF, _) => Answer { ecx: L2_CACHE, edx: L3_CACHE, ..zeros },
            (ADDRESS_SIZES_LEAF, _) => Answer { eax: ADDRESS_SIZES, ..zeros },
            _ => zeros,
        }
    }

    fn bits(&self, word: Word) -> u32 {
        self.features.iter().filter(|(_, other, _)| *other == word).map(|(.., bit)| 1 << bit).sum()
    }
}

impl Word {
    fn of_machine(self) -> u32 {
        match self {
            Self::Ecx => __cpuid_count(FEATURES_LEAF, 0).ecx,
            Self::MoreEbx => __cpuid_count(MORE_FEATURES_LEAF, 0).ebx,
            Self::ExtendedEcx => __cpuid_count(EXTENDED_FEATURES_LEAF, 0).ecx,
            Self::ExtendedEdx => __cpuid_count(EXTENDED_FEATURES_LEAF, 0).edx,
        }
    }
}

/// The register with this `index` among those that spell `bytes`, which zeros follow.
fn text(bytes: &[u8], index: usize) -> u32 {
    u32::from_le_bytes([0, 1, 2, 3].map(|offset| bytes.get(4 * index + offset).copied().unwrap_or(0)))
}
