//! `Methods`: the handlers of one path, with what their types say of them.

use std::{any::type_name, fmt};

use throng_web::axum::{
    handler::Handler,
    routing::{MethodFilter, MethodRouter},
};

use crate::openapi::{Described, Input, Operation, Output};

/// The handlers of one path, for `App::api`. It is axum's `MethodRouter`, with a description of each handler.
#[must_use = "pass it to `App::api`"]
pub struct Methods<S> {
    pub(crate) router: MethodRouter<S>,
    pub(crate) handlers: Vec<Described>,
}

/// An asynchronous function with these arguments.
pub trait Function<Arguments> {
    type Result;
}

macro_rules! functions {
    ($(($($argument:ident),*))*) => {$(
        impl<F: FnOnce($($argument),*) -> Fut, Fut: Future, $($argument),*> Function<($($argument,)*)> for F {
            type Result = Fut::Output;
        }

        impl<$($argument: Input),*> Input for ($($argument,)*) {
            fn describe(_operation: &mut Operation) {
                $($argument::describe(_operation);)*
            }
        }
    )*};
}

functions! {
    () (A) (A, B) (A, B, C) (A, B, C, D) (A, B, C, D, E) (A, B, C, D, E, G) (A, B, C, D, E, G, H)
    (A, B, C, D, E, G, H, I) (A, B, C, D, E, G, H, I, J) (A, B, C, D, E, G, H, I, J, K)
}

macro_rules! methods {
    ($($(#[$example:meta])* $name:ident $filter:ident)*) => {$(
        #[doc = concat!("Serves `", stringify!($filter), "` by a handler of axum whose arguments are [`Input`]s.")]
        $(#[$example])*
        pub fn $name<H, T: 'static, Arguments: Input, S: Clone + Send + Sync + 'static>(handler: H) -> Methods<S>
        where
            H: Handler<T, S> + Function<Arguments, Result: Output>,
        {
            Methods { router: MethodRouter::new(), handlers: Vec::new() }.$name(handler)
        }

        impl<S: Clone + Send + Sync + 'static> Methods<S> {
            #[doc = concat!("Also serves `", stringify!($filter), "`.")]
            ///
            /// # Panics
            ///
            /// If it has a handler for this method already.
            #[track_caller]
            pub fn $name<H, T: 'static, Arguments: Input>(mut self, handler: H) -> Methods<S>
            where
                H: Handler<T, S> + Function<Arguments, Result: Output>,
            {
                self.handlers.push(Described {
                    method: stringify!($name),
                    function: type_name::<H>(),
                    input: Arguments::describe,
                    output: <H::Result as Output>::describe,
                });
                Methods { router: self.router.on(MethodFilter::$filter, handler), ..self }
            }
        }
    )*};
}

methods! {
    ///
    /// ```
    /// use throng::api::schemars::{self, JsonSchema};
    /// use throng::api::{Json, get};
    /// use throng::{app::App, web::axum::extract::Path};
    ///
    /// #[derive(serde::Serialize, JsonSchema)]
    /// struct Greeting {
    ///     text: String,
    /// }
    ///
    /// async fn greet(Path(name): Path<String>) -> Json<Greeting> {
    ///     Json(Greeting { text: format!("Hello, {name}") })
    /// }
    ///
    /// let app = App::<()>::new("site").api("/api/greetings/{name}", get(greet));
    /// ```
    get GET
    post POST
    put PUT
    patch PATCH
    delete DELETE
}

impl<S> Methods<S> {
    /// Changes axum's router of these methods, for example to add a layer.
    pub fn with(self, change: impl FnOnce(MethodRouter<S>) -> MethodRouter<S>) -> Methods<S> {
        Methods { router: change(self.router), ..self }
    }
}

impl<S> fmt::Debug for Methods<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.handlers.iter().map(|handler| handler.method)).finish()
    }
}
