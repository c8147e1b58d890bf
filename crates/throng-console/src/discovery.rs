//! The sockets of consoles: where they are, and how tools find them.

use std::{
    collections::BTreeSet,
    env,
    fs::{self, DirBuilder, DirEntry, Permissions},
    io,
    os::{
        fd::OwnedFd,
        unix::{
            fs::{DirBuilderExt, FileTypeExt, MetadataExt, PermissionsExt},
            net::UnixStream,
        },
    },
    path::{Path, PathBuf},
    sync::atomic::{AtomicU8, Ordering},
    time::Duration,
};

use rustix::process::geteuid;
use serde::Serialize;
use socket2::{Domain, SockAddr, Socket, Type};
use tokio::net::UnixListener;

/// Bytes of a node's name in its socket's path, which may have about a hundred in all.
const NAME_BYTES_MAX: usize = 32;
/// The longest path of a socket on macOS. Linux allows four more bytes.
const PATH_BYTES_MAX: usize = 103;
/// The parent of the runtime directories of systemd's services.
const RUN: &str = "/run";
/// Time to connect when checking whether a console listens.
const PROBE_TIMEOUT: Duration = Duration::from_millis(50);

/// A running node on this machine whose console this user can connect to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct FoundNode {
    /// Its name as in the socket's path: shortened, and without special characters.
    pub name: String,
    /// The operating system's process id.
    pub program: u32,
    /// The socket of its console.
    pub socket: PathBuf,
}

/// The running nodes on this machine that have a console, sorted by name: this user's, or those of all users
/// for root.
///
/// # Errors
///
/// A folder with sockets cannot be read.
pub fn nodes() -> io::Result<Vec<FoundNode>> {
    let mut found = Vec::new();
    for folder in folders() {
        match fs::read_dir(folder) {
            // The system removes it when its user logs out.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            entries => found.extend(entries?.filter_map(|entry| FoundNode::at(entry.ok()?.path()))),
        }
    }
    found.retain(|node| is_listening(&node.socket));
    found.sort_by(|a, b| (&a.name, a.program).cmp(&(&b.name, b.program)));
    Ok(found)
}

impl FoundNode {
    /// A node whose console listens at this socket.
    pub fn new(name: impl Into<String>, program: u32, socket: impl Into<PathBuf>) -> FoundNode {
        FoundNode { name: name.into(), program, socket: socket.into() }
    }

    /// Whether `wanted` is its name or its process id.
    pub fn is_called(&self, wanted: &str) -> bool {
        self.name == file_name(wanted) || self.program.to_string() == wanted
    }

    fn at(socket: PathBuf) -> Option<FoundNode> {
        let (name, program) = socket.file_name()?.to_str()?.strip_suffix(".sock")?.rsplit_once('.')?;
        Some(FoundNode { name: name.to_owned(), program: program.parse().ok()?, socket: socket.clone() })
    }
}

/// The folder for the sockets of this user's nodes.
fn own_folder() -> PathBuf {
    match env::var_os("XDG_RUNTIME_DIR").filter(|directory| !directory.is_empty()) {
        Some(directory) => Path::new(&directory).join("throng"),
        None => {
            service_folder().unwrap_or_else(|| env::temp_dir().join(format!("throng-{}", geteuid().as_raw())))
        }
    }
}

/// The folder in the `RuntimeDirectory` of this program's systemd unit. Tools cannot see the temporary files
/// of a unit with `PrivateTmp`.
fn service_folder() -> Option<PathBuf> {
    let is_own =
        |directory: &PathBuf| fs::metadata(directory).is_ok_and(|found| found.uid() == geteuid().as_raw());
    let directories = env::var_os("RUNTIME_DIRECTORY")?;
    let mut searched =
        env::split_paths(&directories).filter(|directory| directory.parent() == Some(Path::new(RUN)));
    Some(searched.find(is_own)?.join("throng"))
}

/// The folders of the systemd services that this user may inspect, with their owners.
fn service_folders(run: &Path) -> impl Iterator<Item = (u32, PathBuf)> {
    let me = geteuid();
    let directories = fs::read_dir(run).into_iter().flatten().flatten();
    let folders = directories
        .filter_map(|entry| Some((fs::metadata(entry.path()).ok()?.uid(), entry.path().join("throng"))));
    folders.filter(move |(owner, _)| me.is_root() || *owner == me.as_raw())
}

/// The folders in which this user looks for sockets, without those that belong to another user than they
/// should.
fn folders() -> BTreeSet<PathBuf> {
    let own = (geteuid().as_raw(), own_folder());
    let usual = users().into_iter().flat_map(|user| folders_of(user).map(|folder| (user, folder)));
    let trusted = usual
        .chain(service_folders(Path::new(RUN)))
        .chain([own])
        .filter(|(user, folder)| check_owner(folder, *user).is_ok());
    trusted.map(|(_, folder)| folder).collect()
}

/// The folders that a user's nodes may have chosen. A service can have another environment than the tool that
/// looks for it.
fn folders_of(user: u32) -> [PathBuf; 3] {
    let name = format!("throng-{user}");
    [format!("/run/user/{user}/throng").into(), Path::new("/tmp").join(&name), env::temp_dir().join(&name)]
}

/// The users whose nodes this one may inspect: itself, and for root all with a folder.
fn users() -> BTreeSet<u32> {
    let me = geteuid();
    let mut users = BTreeSet::from([me.as_raw()]);
    if me.is_root() {
        let parents = [PathBuf::from("/run/user"), "/tmp".into(), env::temp_dir()];
        let entries = parents.iter().filter_map(|parent| fs::read_dir(parent).ok()).flatten();
        users.extend(entries.filter_map(|entry| owner_of(&entry.ok()?)));
    }
    users
}

/// The user that a folder belongs to, if its name says the same.
fn owner_of(folder: &DirEntry) -> Option<u32> {
    let name = folder.file_name();
    let name = name.to_str()?;
    let user = name.strip_prefix("throng-").unwrap_or(name).parse().ok()?;
    (folder.metadata().ok()?.uid() == user).then_some(user)
}

/// The default socket of a node. Creates its folder.
pub(crate) fn default_socket(node: &str) -> io::Result<PathBuf> {
    let name = format!("{}.{}.sock", file_name(node), std::process::id());
    let mut directory = own_folder();
    let is_too_long = directory.join(&name).as_os_str().len() > PATH_BYTES_MAX;
    // The system removes a user's runtime directory at the logout.
    if is_too_long || !directory.parent().is_some_and(Path::exists) {
        directory = format!("/tmp/throng-{}", geteuid().as_raw()).into();
    }
    match DirBuilder::new().mode(0o700).create(&directory) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
            check_owner(&directory, geteuid().as_raw())?
        }
        created => created?,
    }
    Ok(directory.join(name))
}

/// A node's name in a file name: shortened, and without special characters.
fn file_name(node: &str) -> String {
    let safe = |letter: char| if letter.is_alphanumeric() || letter == '-' { letter } else { '_' };
    node[..node.floor_char_boundary(NAME_BYTES_MAX)].chars().map(safe).collect()
}

/// Fails unless the folder is private to this user. In a shared folder, another user may have created it
/// first.
fn check_owner(directory: &Path, user: u32) -> io::Result<()> {
    let found = fs::symlink_metadata(directory)?;
    let is_private = found.is_dir() && found.uid() == user && found.mode() & 0o077 == 0;
    is_private.then_some(()).ok_or_else(|| {
        let complaint =
            format!("{} must be a folder owned by user {user} with mode 0700", directory.display());
        io::Error::new(io::ErrorKind::PermissionDenied, complaint)
    })
}

/// Listens at a socket that only this user can connect to from the start.
///
/// Replaces a socket on which no process listens any more.
pub(crate) fn listen(socket: &Path) -> io::Result<UnixListener> {
    if fs::symlink_metadata(socket).is_ok_and(|found| !found.file_type().is_socket()) || is_listening(socket)
    {
        return Err(io::ErrorKind::AddrInUse.into());
    }
    // A new socket has the system's default permissions. So it is created in a private folder, restricted,
    // and moved from there. Its path in that folder is no longer than a default socket's.
    static COUNT: AtomicU8 = AtomicU8::new(0);
    let number = COUNT.fetch_add(1, Ordering::Relaxed);
    let staging = socket.with_file_name(format!(".{}~{number:x}", std::process::id()));
    // A program that was killed between these steps leaves the folder behind.
    let _ = fs::remove_dir_all(&staging);
    DirBuilder::new().mode(0o700).create(&staging)?;
    let new = staging.join("s");
    let listener = UnixListener::bind(&new).and_then(|listener| {
        fs::set_permissions(&new, Permissions::from_mode(0o600))?;
        fs::rename(&new, socket)?;
        Ok(listener)
    });
    let removed = fs::remove_dir_all(&staging);
    let listener = listener?;
    removed.map(|()| listener)
}

fn is_listening(socket: &Path) -> bool {
    match connect(socket, PROBE_TIMEOUT) {
        Ok(_) => true,
        // The listener's queue of connections is full.
        Err(error) => error.kind() == io::ErrorKind::WouldBlock,
    }
}

/// Connects to a socket. The timeout limits the connection attempt and each write.
pub(crate) fn connect(socket: &Path, timeout: Duration) -> io::Result<UnixStream> {
    let stream = Socket::new(Domain::UNIX, Type::STREAM, None)?;
    stream.set_write_timeout(Some(timeout))?;
    stream.connect(&SockAddr::unix(socket)?)?;
    Ok(OwnedFd::from(stream).into())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::chown;

    use super::*;

    #[tokio::test]
    async fn a_socket_is_private_and_replaces_an_abandoned_one() {
        let socket = env::temp_dir().join(format!("throng-place-{}.sock", std::process::id()));
        let listener = listen(&socket).unwrap();
        assert_eq!(fs::metadata(&socket).unwrap().mode() & 0o777, 0o600);
        assert_eq!(listen(&socket).unwrap_err().kind(), io::ErrorKind::AddrInUse);
        drop(listener);
        drop(listen(&socket).unwrap());
        fs::remove_file(&socket).unwrap();
        fs::write(&socket, "a regular file").unwrap();
        assert_eq!(listen(&socket).unwrap_err().kind(), io::ErrorKind::AddrInUse);
        fs::remove_file(&socket).unwrap();
    }

    #[test]
    fn a_listener_with_a_full_queue_counts_as_listening() {
        let path = env::temp_dir().join(format!("throng-full-{}.sock", std::process::id()));
        let listener = Socket::new(Domain::UNIX, Type::STREAM, None).unwrap();
        listener.bind(&SockAddr::unix(&path).unwrap()).unwrap();
        listener.listen(0).unwrap();
        let callers: Vec<_> = (0..8).map_while(|_| connect(&path, PROBE_TIMEOUT).ok()).collect();
        assert!(callers.len() < 8, "its queue is never full");
        assert!(is_listening(&path));
        drop(listener);
        assert!(!is_listening(&path));
        fs::remove_file(&path).unwrap();
    }

    #[test]
    fn a_folder_that_others_can_enter_is_not_trusted() {
        let directory = env::temp_dir().join(format!("throng-folder-{}", std::process::id()));
        let me = geteuid().as_raw();
        DirBuilder::new().mode(0o755).create(&directory).unwrap();
        assert_eq!(check_owner(&directory, me).unwrap_err().kind(), io::ErrorKind::PermissionDenied);
        fs::set_permissions(&directory, Permissions::from_mode(0o700)).unwrap();
        check_owner(&directory, me).unwrap();
        assert_eq!(check_owner(&directory, me + 1).unwrap_err().kind(), io::ErrorKind::PermissionDenied);
        fs::remove_dir(&directory).unwrap();
    }

    #[test]
    fn a_service_without_an_environment_is_found_and_by_root_that_of_another_user() {
        let me = geteuid();
        let user = if me.is_root() { 1_000_000 + std::process::id() } else { me.as_raw() };
        let folder = Path::new("/tmp").join(format!("throng-{user}"));
        let _ = DirBuilder::new().mode(0o700).create(&folder);
        let socket = folder.join("service.1.sock");
        let _listener = std::os::unix::net::UnixListener::bind(&socket).unwrap();
        let is_found = || nodes().unwrap().contains(&FoundNode::new("service", 1, &socket));
        if me.is_root() {
            assert!(!is_found(), "another user's folder");
            chown(&folder, Some(user), None).unwrap();
        }
        assert!(is_found());
        fs::remove_file(&socket).unwrap();
        // Other nodes may be there.
        let _ = fs::remove_dir(&folder);
    }

    #[test]
    fn j17_the_folder_of_a_service_is_found_unless_others_can_enter_it() {
        let run = env::temp_dir().join(format!("throng-run-{}", std::process::id()));
        let folder = run.join("shop/throng");
        DirBuilder::new().recursive(true).mode(0o700).create(&folder).unwrap();
        let private = || service_folders(&run).filter(|(user, folder)| check_owner(folder, *user).is_ok());
        assert_eq!(Vec::from_iter(private()), [(geteuid().as_raw(), folder.clone())]);
        fs::set_permissions(&folder, Permissions::from_mode(0o755)).unwrap();
        assert_eq!(private().count(), 0);
        fs::remove_dir_all(&run).unwrap();
    }

    #[test]
    fn a_long_name_fits_into_the_path_of_a_socket() {
        let socket = default_socket(&"店".repeat(100)).unwrap();
        assert!(socket.file_name().unwrap().len() <= NAME_BYTES_MAX + ".4294967295.sock".len());
    }
}
