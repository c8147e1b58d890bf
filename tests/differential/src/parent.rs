//! The parent process of a scenario, which can exit before its children.

use throng_runtime::{
    ChildSpec, Ctx, Exit, Exited, GenServer, Handled, Handler, Init, Message, Node, Pid, StartError,
};

/// Starts linked children, and traps their exits.
pub(crate) struct Parent;

impl Parent {
    pub(crate) async fn start(node: &Node) -> Result<Pid<Self>, StartError> {
        node.start(Self::child(())).await
    }
}

impl GenServer for Parent {
    type Args = ();

    async fn init((): (), ctx: &mut Ctx<Self>) -> Init<Self> {
        ctx.trap_exits();
        Ok(Self)
    }
}

pub(crate) struct StartChild<S: GenServer>(pub(crate) ChildSpec<S>);

impl<S: GenServer> Message for StartChild<S> {
    type Reply = Result<Pid<S>, StartError>;
}

impl<S: GenServer> Handler<StartChild<S>> for Parent {
    async fn handle(
        &mut self,
        StartChild(child): StartChild<S>,
        ctx: &mut Ctx<Self>,
    ) -> Handled<StartChild<S>> {
        Ok(ctx.start_link(child).await)
    }
}

pub(crate) struct EndParent(pub(crate) Exit);

impl Message for EndParent {
    type Reply = ();
}

impl Handler<EndParent> for Parent {
    async fn handle(&mut self, EndParent(reason): EndParent, _: &mut Ctx<Self>) -> Handled<EndParent> {
        Err(reason.into())
    }
}

impl Handler<Exited> for Parent {
    async fn handle(&mut self, _: Exited, _: &mut Ctx<Self>) -> Handled<Exited> {
        Ok(())
    }
}
