//! Takes the carts of earlier versions, a table in `--file`, over into the store. A new shop needs none of this.
//!
//! The takeover replaces the items of each cart, and then commits a marker. The page is served only after that. So a
//! takeover that was killed can be repeated, and the marker keeps an emptied or expired cart from coming back.

use std::{
    error::Error,
    fs::{self, File},
    io::{self, ErrorKind},
    iter,
    ops::Bound::Unbounded,
    path::{Path, PathBuf},
    time::UNIX_EPOCH,
};

use redb::{StorageBackend, backends::FileBackend};
use throng::{
    durable::{Space, Store, Transaction},
    prelude::*,
    store::{OpenError, Table},
};

use crate::{
    cart::{Cart, DurableCartClient},
    catalog::Items,
};

type Failure = Box<dyn Error + Send + Sync>;

/// The key of the marker. Its value is the time of the file's last change before the takeover.
const MARKER: &str = "done";
/// Symbolic links that are followed. Linux follows as many.
const LINKS_MAX: usize = 40;

/// The folder of a shop's store: the name of its file with `.store` added. A link to the file is the same shop.
pub(crate) fn store_folder(file: &Path) -> Result<PathBuf, String> {
    if file.is_dir() {
        return Err(format!("{file:?} is a folder; `--file NAME` keeps the carts in the folder NAME.store"));
    }
    let follow = |link: &PathBuf| Some(link.with_file_name(fs::read_link(link).ok()?));
    let target = iter::successors(Some(file.to_owned()), follow).take(LINKS_MAX).last();
    Ok(target.as_deref().unwrap_or(file).with_added_extension("store"))
}

/// A step of the start, after the carts and before the endpoint.
#[derive(Clone)]
pub(crate) struct Takeover {
    pub(crate) file: PathBuf,
    pub(crate) folder: PathBuf,
    pub(crate) store: Store,
    pub(crate) carts: Durable<Cart, String>,
}

impl GenServer for Takeover {
    type Args = Takeover;

    async fn init(takeover: Takeover, ctx: &mut Ctx<Self>) -> Init<Self> {
        let file = &takeover.file;
        let failed = |error| Exit::other(format!("cannot take over the carts of {file:?}: {error}"));
        takeover.run(ctx.node()).await.map_err(failed)?;
        Err(InitError::Ignore)
    }
}

impl Takeover {
    async fn run(&self, node: &Node) -> Result<(), Failure> {
        let space = Space::new("shop.takeover");
        if let Some(marker) = self.store.get(&space, MARKER.as_bytes()).await? {
            self.warn_if_changed(&marker.value);
            return Ok(());
        }
        let mut changed_at = String::new();
        match File::open(&self.file) {
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            opened => {
                let file = opened?;
                let _lock = lock(&file)?;
                changed_at = last_change(&self.file)?;
                for (customer, items) in self.read(node, file).await? {
                    self.replace(customer, items).await?;
                }
            }
        }
        self.store.commit(Transaction::new().put(&space, MARKER, changed_at)).await?;
        Ok(())
    }

    /// The additions start the timer, so the cart has the full time.
    async fn replace(&self, customer: String, items: Items) -> Result<(), CallError> {
        let cart = self.carts.via(customer);
        // An earlier attempt may have added some of the items.
        cart.expire().await?;
        for (product, count) in items {
            cart.add(product, count).await?;
        }
        Ok(())
    }

    /// Reads a copy, because opening a table writes to its file.
    async fn read(&self, node: &Node, mut file: File) -> Result<Vec<(String, Items)>, Failure> {
        let copy = self.folder.join("takeover.redb");
        io::copy(&mut file, &mut File::create(&copy)?)?;
        let opened = Table::<String, Items>::builder("carts").disk(&copy).open(node).await;
        let mut carts = Vec::new();
        if let Ok(table) = &opened {
            table.for_each(|customer, items| carts.push((customer.clone(), items.clone())));
            table.close().await?;
        }
        fs::remove_file(copy)?;
        opened.map_err(|error| self.name_the_original(error))?;
        Ok(carts)
    }

    fn name_the_original(&self, mut error: OpenError) -> OpenError {
        if let OpenError::Damaged { path, .. }
        | OpenError::OtherTable { path, .. }
        | OpenError::NewerFormat { path, .. }
        | OpenError::Incompatible { path, .. } = &mut error
        {
            path.clone_from(&self.file);
        }
        error
    }

    /// An earlier version may have run again, or the file was put there after the first start.
    fn warn_if_changed(&self, marker: &[u8]) {
        let Takeover { file, folder, .. } = self;
        if last_change(file).is_ok_and(|changed_at| changed_at.as_bytes() != marker) {
            eprintln!(
                "carts: {file:?} has changed since the store was made, and is not read; to use its carts instead of the \
                 store's, stop the shop and move {folder:?} away"
            );
        }
    }
}

/// Takes the lock that a running earlier version holds: its later changes would be lost.
fn lock(file: &File) -> Result<FileBackend, Failure> {
    let lock = FileBackend::new(file.try_clone()?);
    let is_free = lock.try_lock_shared_range(Unbounded, Unbounded).map_err(io::Error::other)?;
    if is_free { Ok(lock) } else { Err("it is locked by another program; stop that one first".into()) }
}

fn last_change(file: &Path) -> io::Result<String> {
    let since_epoch = fs::metadata(file)?.modified()?.duration_since(UNIX_EPOCH).unwrap_or_default();
    Ok(since_epoch.as_nanos().to_string())
}
