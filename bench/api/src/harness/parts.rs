//! The parts of the benchmark.

use std::{path::Path, time::Duration};

use crate::{
    Result,
    blog::Blog,
    cost,
    load::End,
    options::{Options, Part},
    report::{Comparison, Target, print_comparisons, print_targets},
    route::Route,
    servers::Servers,
    statistics::human,
};

/// Each side serves each route for this long before the first round, to fill its caches.
const WARM_UP: Duration = Duration::from_secs(1);

/// Prints the table of each part when it has ended, and then the targets.
pub(crate) async fn run(options: &Options) -> Result<()> {
    let mut targets = Vec::new();
    for part in options.parts() {
        match part {
            Part::Routes => targets.extend(one_node(options).await?),
            Part::Constant => targets.extend(constant(options).await?),
            Part::Memory => targets.extend(memory(options).await?),
            Part::Voters => print_comparisons("Three voters", &routes(options, 3).await?),
        }
    }
    print_targets(&targets);
    Ok(())
}

async fn one_node(options: &Options) -> Result<Vec<Target>> {
    let comparisons = routes(options, 1).await?;
    print_comparisons("One node", &comparisons);
    let mut targets = Vec::new();
    for comparison in &comparisons {
        let route = comparison.route;
        if route.is_write() {
            let name = format!("a write that returns its record ÷ the peer: {route}");
            targets.push(Target::at_least(name, comparison.ratio(), 1.0, 2.0));
        }
        if matches!(route, Route::Article | Route::ArticleById) {
            let name = format!("reading one record ÷ the peer: {route}");
            targets.push(Target::at_least(name, comparison.ratio(), 2.0, 4.0));
        }
        if route == Route::Comment {
            let written = comparison.throng().median(|sample| sample.written_kb);
            let on_disk = comparison.throng().median(|sample| sample.disk_kb);
            for (place, kilobytes) in [("by the node", written), ("on the disk", on_disk)] {
                let name = format!("KB written for a small record with its mirror: {place}");
                targets.push(Target::at_most(name, Some(kilobytes), 20.0, Some(8.0)));
            }
        }
    }
    let peak = comparisons.iter().map(|comparison| comparison.throng().peak_mb()).reduce(f64::max);
    targets.push(Target::at_most("peak memory under these routes, MB".into(), peak, 512.0, None));
    Ok(targets)
}

async fn routes(options: &Options, nodes: usize) -> Result<Vec<Comparison>> {
    let mut blogs =
        vec![Blog::new(Servers::throng("Throng", &options.throng()?, nodes).await?, options.clients)];
    if !options.no_peer {
        blogs.push(Blog::new(Servers::peer(&options.peer()?).await?, options.clients));
    }
    for blog in &mut blogs {
        blog.add_articles(options.articles).await?;
        blog.add_comments().await?;
        blog.check_revocation().await?;
    }
    let mut comparisons = Vec::new();
    for route in options.routes() {
        comparisons.push(compare(options, &mut blogs, *route).await?);
    }
    for blog in &blogs {
        blog.check_writes().await?;
    }
    Ok(comparisons)
}

async fn constant(options: &Options) -> Result<Vec<Target>> {
    let mut blogs = vec![Blog::new(Servers::throng("Throng", &options.throng()?, 1).await?, options.clients)];
    if !options.no_peer {
        blogs.push(Blog::new(Servers::bare_axum(&options.peer()?).await?, options.clients));
    }
    let comparison = compare(options, &mut blogs, Route::Constant).await?;
    let ratio = comparison.ratio();
    print_comparisons("A constant", &[comparison]);
    Ok(vec![Target::at_least("a route that returns a constant ÷ bare axum".into(), ratio, 0.7, 0.9)])
}

async fn memory(options: &Options) -> Result<Vec<Target>> {
    let baseline = options.baseline()?;
    let resident = resident_mb(options, "Throng", &options.throng()?).await?;
    let touched = options.touched;
    println!("### Memory\n\n| | resident MB after touching {touched} records |\n|---|---|");
    println!("| Throng | {} |", human(resident));
    let mut ratio = None;
    if let Some(baseline) = baseline {
        let before = resident_mb(options, "fd02889f", &baseline).await?;
        println!("| fd02889f | {} |", human(before));
        ratio = Some(resident / before);
    }
    println!();
    let name = format!("resident memory after touching {touched} records ÷ fd02889f");
    Ok(vec![Target::at_most(name, ratio, 0.5, Some(0.25))])
}

/// Creates the articles on a new node, and reads each of them from its process.
async fn resident_mb(options: &Options, name: &'static str, program: &Path) -> Result<f64> {
    let mut blog = Blog::new(Servers::throng(name, program, 1).await?, options.clients);
    blog.add_articles(options.touched).await?;
    eprintln!("{name}: reading each article");
    blog.send(Route::ArticleById, End::Requests(options.touched)).await?;
    let resident = cost::resident_bytes(&blog.servers.processes()).await;
    blog.check_writes().await?;
    Ok(resident as f64 / 1e6)
}

async fn compare(options: &Options, blogs: &mut [Blog], route: Route) -> Result<Comparison> {
    for blog in blogs.iter_mut() {
        blog.send(route, End::After(WARM_UP)).await?;
    }
    let mut comparison = Comparison::new(route, blogs.iter().map(|blog| blog.servers.name));
    for round in 1..=options.rounds {
        for (blog, side) in blogs.iter_mut().zip(&mut comparison.sides) {
            let sample = blog.measure(route, options.round_length()).await?;
            eprintln!("{route}, round {round} of {}, {}: {sample}", options.rounds, side.name);
            side.samples.push(sample);
        }
    }
    Ok(comparison)
}
