//! Servers that only hold a state, and differ in their indexes.

/// Makes a module with a server `Holder`. The items are those of its `Persist`.
macro_rules! holder {
    ($module:ident, $state:ty, $($item:item)*) => {
        mod $module {
            use super::*;

            pub(super) struct Holder($state);

            impl GenServer for Holder {
                type Args = u32;

                async fn init(_: u32, ctx: &mut Ctx<Self>) -> Init<Self> {
                    Ok(Holder(ctx.load().await?))
                }
            }

            impl Persist for Holder {
                type State = $state;
                $($item)*

                fn state(&self) -> &$state {
                    &self.0
                }
            }

            impl throng::durable::DurableServer for Holder {
                const NAME: &str = "test.holder";

                fn accept(_: &mut throng::durable::AcceptedMessages<Self>) {}
            }
        }
    };
}
